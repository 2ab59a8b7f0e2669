// SPDX-License-Identifier: Apache-2.0
//
// The topics of rooms to which, as far as this process knows, some server is still subscribing. A packet for such a room goes to all
// servers instead, so that a socket that has just joined does not miss it.

// In ms: how long another server may take to subscribe.
const JOINING = 5000;
// How many of its topics a server names in a message to another.
const NAMED_MAX = 32;

// Of servers in other processes: until when; the earliest first.
const expected = new Map<string, number>();
// Of servers in this process: their ids, once for each subscription.
const subscribing = new Map<string, string[]>();

/** Other servers are subscribing to these topics, or are about to. */
export function expectJoins(topics: string[]): void {
  const now = performance.now();
  for (const topic of topics) {
    expected.delete(topic);
    expected.set(topic, now + JOINING);
  }
  for (const [topic, until] of expected) {
    if (until > now) break;
    expected.delete(topic);
  }
}

/** A server of this process is subscribing to the topic until `confirmed` resolves. */
export function trackJoin(server: string, topic: string, confirmed: Promise<unknown>): void {
  const servers = subscribing.get(topic) ?? [];
  servers.push(server);
  subscribing.set(topic, servers);
  void confirmed.then(() => {
    servers.splice(servers.indexOf(server), 1);
    if (servers.length === 0) subscribing.delete(topic);
  });
}

/** Whether a server other than the sender may be subscribing to the topic. */
export function isJoining(topic: string, sender: string): boolean {
  const until = expected.get(topic);
  return (until !== undefined && until > performance.now()) || (subscribing.get(topic)?.some(server => server !== sender) ?? false);
}

/** The latest topics to which a server of this process is subscribing, or undefined if there are none. */
export function joinsOf(server: string): string[] | undefined {
  const topics = [...subscribing].filter(([, servers]) => servers.includes(server)).slice(-NAMED_MAX).map(([topic]) => topic);
  return topics.length === 0 ? undefined : topics;
}
