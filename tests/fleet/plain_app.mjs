// SPDX-License-Identifier: Apache-2.0
// plain_app.mjs NAME REDIS_URL WEB_URL: an application without a Belfry library.
import { once } from 'node:events';
import { get } from 'node:http';
import { createInterface } from 'node:readline';
import { addresses, failed, next, report, require, serve, times } from './app.mjs';

const [url, web] = addresses;
const receive = payload => report('got', payload);
const [publisher, subscriber] = await Promise.all(times(2, () => require('redis').createClient({ url }).on('error', failed).connect()));
await subscriber.pSubscribe('live.*', receive);

const [stream] = await once(get(`${web}/subscribe?topic=log.events&from=earliest`), 'response');
let event;
createInterface(stream).on('error', failed).on('close', () => failed('the event stream has ended')).on('line', line => {
  const [, field, value] = /^(\w*):? ?(.*)$/.exec(line);
  if (line === '') event = undefined;
  else if (field === 'event') event = value;
  else if (field === 'data' && event === undefined) receive(value);
  else if (field === 'data' && event === 'gap') report('gap', value);
});

// As with redis-py, nothing waits for the confirmation. The message that PUBLISH counts must arrive.
async function publishToNewSubscriber() {
  const payload = next('counted');
  const channel = payload.replaceAll(' ', ':');
  let isConfirmed = false;
  void subscriber.subscribe(channel, receive).catch(failed).then(() => (isConfirmed = true));
  for (let isLast = false; !isLast;) {
    isLast = isConfirmed;
    if (await publisher.publish(channel, payload) > 0) return;
  }
}

// While a log moves, a node holds a publish for 3 s and then refuses it. As the manual says, only those are sent again.
async function post(count) {
  let unsent = times(count, () => ({ topic: 'log.events', payload: next('stored') }));
  while (unsent.length > 0) {
    const request = { method: 'POST', headers: { 'Content-Type': 'application/json' }, body: JSON.stringify(unsent) };
    const results = await (await fetch(`${web}/publish?ack=stored`, request)).json();
    if (!Array.isArray(results)) return failed(JSON.stringify(results));
    for (const result of results) if (result.error !== undefined && !isRefusedForNow(result)) failed(JSON.stringify(result));
    unsent = unsent.filter((_, at) => isRefusedForNow(results[at]));
  }
}
const isRefusedForNow = ({ error }) => error === 'OWNER_AWAY';

await serve({
  round: count => [publishToNewSubscriber(), ...times(count, at => publisher.publish(`live.${at % 2}`, next('live'))), post(count / 10)],
});
