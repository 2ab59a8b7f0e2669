// SPDX-License-Identifier: Apache-2.0
import type { Client } from 'belfry';
import type { Namespace, Server } from 'socket.io';
import { BelfryAdapter } from './adapter.js';
import { Cluster } from './cluster.js';
import { insideNamespace } from './internals.js';
import { RecoveringAdapter } from './recovering-adapter.js';
import { Topics } from './topics.js';

export interface AdapterOptions {
  /** The first segment of all topics, by default 'socketio'. Servers with the same prefix work together. */
  prefix?: string;
}

/** For the option `adapter` of a Socket.IO server. The client stays open when the server is closed. */
export function createAdapter(client: Client, { prefix = 'socketio' }: AdapterOptions = {}): (namespace: Namespace) => BelfryAdapter {
  const topics = new Topics(prefix);
  const clusters = new WeakMap<Server, Cluster>();
  // Not an arrow function: Socket.IO calls it with `new`.
  return function (namespace: Namespace): BelfryAdapter {
    let cluster = clusters.get(namespace.server);
    if (cluster === undefined) clusters.set(namespace.server, (cluster = new Cluster(client, topics)));
    const Kind = insideNamespace(namespace).server.opts.connectionStateRecovery ? RecoveringAdapter : BelfryAdapter;
    return new Kind(namespace, client, topics, cluster);
  };
}
