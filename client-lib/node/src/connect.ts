// SPDX-License-Identifier: Apache-2.0
//
// connect(), and the connections that this process has. Development servers load modules again at each save, and each time the
// module asks for a client. All that ask for the same servers, as the same user and with the same compression, share one
// connection: it is found by the process's global object, for the modules themselves do not know of each other.
import { randomUUID } from 'node:crypto';
import { Client } from './client.js';
import { Connection } from './connection.js';
import { BelfryError, ConnectError } from './errors.js';
import { checkOptions, type CheckedOptions, type ConnectOptions } from './options.js';
import { VERSION } from './version.js';
import { onAbort } from './wait-limit.js';

interface Shared {
  connection: Connection;
  clients: number;
}
const REGISTRY = Symbol.for(`belfry ${VERSION}`);
const registry = globalThis as { [REGISTRY]?: Map<string, Shared> };

// After these another attempt would end in the same way, at any node.
const FINAL = new Set(['UNAUTHENTICATED', 'PERMISSION_DENIED', 'VERSION_MISMATCH', 'INVALID_OPTION']);
// At the same node.
const FINAL_THERE = new Set(['PROTOCOL_ERROR', 'CONNECTION_LOST']);

/**
 * Connects to a cluster. `servers`: HOST:PORT of any of its nodes, several as a list, or a belfry:// URL (belfrys:// for TLS); by
 * default BELFRY_URL. Resolves when a node has welcomed this client, and rejects with a ConnectError if none does in time. From then on the client keeps up the
 * connection by itself.
 */
export async function connect(servers?: string | string[] | URL | ConnectOptions, more?: ConnectOptions): Promise<Client> {
  const options = checkOptions(servers, more);
  const shared = acquire(options);
  const client = new Client(shared.connection, options, () => release(shared));
  try {
    await welcomed(shared.connection, options);
  } catch (error) {
    await client.close({ timeout: 0 });
    throw error;
  }
  return client;
}

// Functions that look alike may log in different users.
const functions = new WeakMap<object, string>();
function keyOf({ servers, name, user, password, token, tls, compression }: CheckedOptions, given: boolean): string {
  let login: unknown = token;
  if (typeof token === 'function') {
    login = functions.get(token) ?? randomUUID();
    functions.set(token, login as string);
  }
  return JSON.stringify([[...servers].sort(), given && name, user, password, login, tls, compression]);
}

function acquire(options: CheckedOptions): Shared {
  if (options.shared === false) return { connection: new Connection(options), clients: 1 };
  const all = (registry[REGISTRY] ??= new Map<string, Shared>());
  const key = keyOf(options, options.named);
  let shared = all.get(key);
  if (shared === undefined || shared.connection.state === 'closed') all.set(key, (shared = { connection: new Connection(options), clients: 0 }));
  ++shared.clients;
  return shared;
}

/** Resolves when the connection is gone, if this was the last client that used it. */
async function release(shared: Shared): Promise<void> {
  if (--shared.clients > 0) return;
  for (const [key, other] of registry[REGISTRY] ?? []) if (other === shared) registry[REGISTRY]!.delete(key);
  await shared.connection.close();
}

function welcomed(connection: Connection, { servers, timeout, signal }: CheckedOptions): Promise<void> {
  const isFinal = ({ code, retryable }: BelfryError): boolean =>
    FINAL.has(code) || (FINAL_THERE.has(code) && !retryable && connection.failures >= servers.length);
  return new Promise((resolve, reject) => {
    const stopObserving = connection.observers.add({ onState: check });
    const end = (): void => {
      stopObserving();
      clearTimeout(timer);
      stopListening();
    };
    const give = (why: string): void => {
      end();
      const { problem } = connection;
      reject(new ConnectError(problem?.code ?? 'CONNECTION_LOST', `cannot connect${why}: ${problem?.message ?? `no response from ${servers.join(', ')}`}`, {
        retryable: problem?.retryable ?? true,
        told: problem !== undefined,
        cause: problem,
      }));
    };
    const abort = (): void => {
      end();
      reject(signal!.reason as Error);
    };
    const timer = setTimeout(() => give(` within ${timeout / 1000} s`), Math.min(timeout, 2 ** 31 - 1));
    const stopListening = onAbort(signal, abort);
    check();
    function check(): void {
      if (connection.state === 'connected') {
        end();
        resolve();
      } else if (connection.problem !== undefined && isFinal(connection.problem)) {
        give('');
      } else if (connection.state === 'closed') {
        end();
        reject(new BelfryError('CLIENT_CLOSED', 'the client was closed'));
      }
    }
  });
}
