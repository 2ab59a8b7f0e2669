// SPDX-License-Identifier: Apache-2.0
//
// Lets stock pusher-js resume its channels after a reconnect, on any Belfry node. Call it right after making the client:
//
//     pusherResume(pusher);                      // Laravel Echo: pusherResume(Echo.connector.pusher)
//
// The broker tells a position for each channel, and this script counts the events that follow it. A channel that cannot be
// resumed gets the event `pusher:gap`.
/* global module */
'use strict';

function pusherResume(pusher) {
  // By channel, so that a channel which is left and subscribed to again starts afresh. null: it has no position.
  const places = new WeakMap();
  for (const channel of pusher.allChannels()) {
    if (channel.subscribed) places.set(channel, null);
  }

  // The library makes a new channel for a signed-in user at each connect, and lists none of them.
  let userChannel;
  const userChannelNamed = name => {
    if (userChannel?.name !== name) userChannel = { name };
    return userChannel;
  };
  if (pusher.user?.serverToUserChannel?.subscribed) places.set(userChannelNamed(pusher.user.serverToUserChannel.name), null);

  const track = ({ event, channel: name, data }) => {
    const channel = name && (name.startsWith('#server-to-user-') ? userChannelNamed(name) : pusher.channel(name));
    if (!channel) return;
    if (channel === userChannel && event === 'pusher:gap') pusher.user.emit(event, data);
    if (event === 'pusher:position') {
      places.set(channel, data.position ? { position: data.position, count: 0 } : null);
    } else if (!places.has(channel)) {
      if (event === 'pusher_internal:subscription_succeeded') places.set(channel, null);
    } else if (places.get(channel) && !event.startsWith('pusher') && !event.startsWith('client-')) {
      places.get(channel).count += 1;
    }
  };

  // Events for "all but this socket" may name one of the last connections.
  let socketIds = [];
  const tell = known => {
    const channels = Object.fromEntries(known.map(channel => [channel.name, places.get(channel)]));
    pusher.send_event('pusher:resume', { channels, socket_ids: socketIds });
    socketIds = [pusher.connection.socket_id, ...socketIds].slice(0, 8);
  };

  // Not a binding, which the page's unbind() or unbind_global() would remove. It also runs before all handlers, so an event
  // counts although one of them throws.
  const { emit } = pusher.connection;
  pusher.connection.emit = function (type, detail, ...rest) {
    if (type === 'message') track(detail);
    // This event comes before the library subscribes again.
    if (type === 'state_change' && detail.current === 'connected') {
      tell([...pusher.allChannels(), userChannel].filter(channel => places.has(channel)));
    }
    return emit.call(this, type, detail, ...rest);
  };
  if (pusher.connection.state === 'connected') tell([]);
  return pusher;
}

if (typeof module === 'object') module.exports = pusherResume;
