// SPDX-License-Identifier: Apache-2.0
import { InvalidOption, type Client } from 'belfry';
import type { Namespace, Server } from 'socket.io';
import { BelfryAdapter, type Settings } from './adapter.js';
import { Cluster } from './cluster.js';
import { nameOfParser } from './packets.js';
import { Recorder } from './recorder.js';
import { RecoveringAdapter, recoveryWindow } from './recovering-adapter.js';
import type { SubscriptionMode } from './room-topics.js';
import { Sender } from './sender.js';
import { Topics } from './topics.js';

// In ms. After three missed heartbeats, a server counts as gone in any case.
const UNRESPONSIVE_MAX = 15_000;

export interface AdapterOptions {
  /** The first segment of all topics, by default 'socketio'. Servers with the same prefix work together. */
  prefix?: string;
  /** The Redis adapter's name for `prefix`. */
  key?: string;
  /** In ms: how long `fetchSockets()`, `allRooms()` and `serverSideEmitWithAck()` wait for other servers; 5,000. */
  requestsTimeout?: number;
  /** 'dynamic', the default: the server receives the packets of rooms in which it has a socket. 'static': those of all rooms. */
  subscriptionMode?: SubscriptionMode;
  /** In ms: how long connection state recovery waits for a server that hangs; by default, and at most, 15,000. */
  unresponsiveTimeout?: number;
}

/** For the option `adapter` of a Socket.IO server. The client stays open when the server is closed. */
export function createAdapter(client: Client, options: AdapterOptions = {}): (namespace: Namespace) => BelfryAdapter {
  const { key = 'socketio', prefix = key } = options;
  const topics = new Topics(prefix);
  const settings = settingsOf(options);
  const clusters = new WeakMap<Server, Cluster>();
  // Not an arrow function: Socket.IO calls it with `new`.
  return function (namespace: Namespace): BelfryAdapter {
    const window = recoveryWindow(namespace);
    let cluster = clusters.get(namespace.server);
    if (cluster === undefined || cluster.closed) {
      const sender = new Sender(client, topics, window === undefined ? undefined : new Recorder(client, window));
      clusters.set(namespace.server, (cluster = new Cluster(sender, nameOfParser(namespace))));
    }
    return new (window === undefined ? BelfryAdapter : RecoveringAdapter)(namespace, cluster, settings);
  };
}

function settingsOf({ requestsTimeout, subscriptionMode = 'dynamic', unresponsiveTimeout }: AdapterOptions): Settings {
  // As with the Redis adapter, 0 means the default, and the number may be a text from the environment.
  const timeout = Number(requestsTimeout || 5000);
  if (!(timeout > 0 && timeout < 2 ** 31)) {
    throw new InvalidOption(`requestsTimeout: must be a positive number of milliseconds, not ${String(requestsTimeout)}`);
  }
  if (subscriptionMode !== 'dynamic' && subscriptionMode !== 'static') {
    throw new InvalidOption(`subscriptionMode: must be 'dynamic' or 'static', not ${String(subscriptionMode)}`);
  }
  const patience = Number(unresponsiveTimeout ?? UNRESPONSIVE_MAX);
  if (!(patience > 0 && patience <= UNRESPONSIVE_MAX)) {
    throw new InvalidOption(`unresponsiveTimeout: must be from 1 to ${UNRESPONSIVE_MAX} milliseconds, not ${String(unresponsiveTimeout)}`);
  }
  return { requestsTimeout: timeout, subscriptionMode, unresponsiveTimeout: patience };
}
