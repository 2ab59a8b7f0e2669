// SPDX-License-Identifier: Apache-2.0
//
// What connect() accepts, and how it is checked.
import { readFileSync } from 'node:fs';
import { hostname } from 'node:os';
import { createSecureContext, type ConnectionOptions } from 'node:tls';
import { checkAboveZero, checkFunctions, checkNames, checkSignal, describe, isGiven } from './arguments.js';
import type { CallTarget } from './call.js';
import { unixPath } from './endpoints.js';
import { InvalidOption, toError, type BelfryError } from './errors.js';
import { whyNoTopic } from './filter.js';
import type { PositionStore } from './positions.js';
import { bytesOf } from './quantity.js';
import { checkServers } from './servers.js';
import { timeoutOf } from './wait-limit.js';

export type State = 'connecting' | 'connected' | 'reconnecting' | 'closed';

/** Paths of PEM files, which are read again for each connection, or PEM texts. */
export interface TlsFiles {
  ca?: string;
  cert?: string;
  key?: string;
}

export interface ConnectOptions {
  /**
   * HOST:PORT or unix:PATH of any nodes, or a URL such as 'belfry://user:secret@a,b'; the other nodes are learned from them. If left
   * out, BELFRY_URL from the environment, or '127.0.0.1:7450'.
   */
  servers?: string | string[];
  /** A name for this process, for logs and operators. Give each process its own: a newer one takes the name over. */
  name?: string;
  /** true, which a belfrys:// URL implies: with the authorities that Node trusts. */
  tls?: boolean | TlsFiles;
  user?: string;
  password?: string;
  /** Instead of user and password. A function is called for each connection, and again before the token expires. */
  token?: string | (() => string | Promise<string>);
  /** Where named subscriptions keep how far they have come: a topic with the setting `keys`, or see filePositions. */
  positions?: string | PositionStore;
  /** How long connect() waits for a first connection, in ms or as '10s': 10,000. */
  timeout?: number | string;
  /** Bytes of publishes without an outcome, as a number or as '64MiB', the default. */
  publishBytes?: number | string;
  /** Compresses frames above 1 KiB, in both directions, for slow or metered links. */
  compression?: 'gzip';
  /** Problems that belong to no single call: a handler that threw, lost messages that nobody listens for. Without it they
   *  become warnings of the process. */
  onNotice?: (notice: Error) => void;
  onState?: (state: State, why: BelfryError | undefined) => void;
  /** false: a connection of its own, not the one that this process has to the same servers already. */
  shared?: boolean;
  /** Gives up connecting. */
  signal?: AbortSignal;
}

export interface CheckedOptions extends ConnectOptions {
  servers: string[];
  name: string;
  /** By the application. */
  named: boolean;
  timeout: number;
  publishBytes: number;
}

const NAME_BYTES_MAX = 128;
const PATH_LENGTH_MAX = 150;
const KNOWN = new Set(['servers', 'name', 'tls', 'user', 'password', 'token', 'positions', 'timeout', 'publishBytes', 'compression',
  'onNotice', 'onState', 'shared', 'signal']);

function joined(first: string | string[] | URL | ConnectOptions | undefined, more: ConnectOptions | undefined): ConnectOptions {
  if (first instanceof URL) return joined(first.href, more);
  const options = typeof first === 'string' || Array.isArray(first) ? { servers: first } : (first ?? {});
  checkNames('connect', options, KNOWN);
  if (!isGiven(more)) return options;
  checkNames('connect', more, KNOWN);
  const given = Object.entries(more).filter(([, value]) => value !== undefined);
  const twice = given.find(([name]) => (options as Record<string, unknown>)[name] !== undefined);
  if (twice !== undefined) throw new InvalidOption(`${twice[0]}: is given in both arguments of connect()`);
  return { ...options, ...Object.fromEntries(given) };
}

export function checkOptions(given: string | string[] | URL | ConnectOptions | undefined, more?: ConnectOptions): CheckedOptions {
  const options = joined(given, more);
  const { token, name, compression } = options;
  const url = checkServers(options.servers);
  if (url.tls && options.tls === false) throw new InvalidOption('tls: is false, but the URL begins with belfrys://');
  const tls = url.tls ? (options.tls ?? true) : options.tls;
  const { publishBytes: room = 64 << 20 } = options;
  const publishBytes = typeof room === 'string' ? bytesOf('publishBytes', room) : room;
  // Options win over the URL's login.
  const user = options.user === undefined && token === undefined ? url.user : options.user;
  const password = options.password === undefined && user === url.user ? url.password : options.password;
  const timeout = timeoutOf(options.timeout ?? 10_000);
  checkAboveZero('publishBytes', publishBytes);
  if (isGiven(compression) && compression !== 'gzip') throw new InvalidOption(`compression: must be 'gzip' or left out, not ${describe(compression)}`);
  checkFunctions(options, ['onNotice', 'onState']);
  checkSignal(options.signal);
  if (name !== undefined) checkName(name);
  const wrong = typeof options.positions === 'string' ? whyNoTopic(options.positions) : undefined;
  if (wrong !== undefined) throw new InvalidOption(`positions: the topic ${wrong}`);
  for (const [option, value] of Object.entries({ user, password })) {
    if (value !== undefined && typeof value !== 'string') throw new InvalidOption(`${option}: must be a string, not ${isGiven(value) ? typeof value : 'null'}`);
  }
  if (typeof token === 'string') checkToken(token);
  else if (token !== undefined && typeof token !== 'function') throw new InvalidOption(`token: must be a string or a function, not ${describe(token)}`);
  if (token !== undefined && user !== undefined) throw new InvalidOption('user: provide a token, or a user and password, not both');
  if ((user === undefined) !== (password === undefined)) throw new InvalidOption('user: user and password must be set together');
  if (user?.includes(':')) throw new InvalidOption('user: cannot contain ":"');
  if (tls !== undefined && typeof tls !== 'boolean') checkTls(tls);
  return { ...options, servers: url.addresses, tls, user, password, timeout, publishBytes, name: name ?? nameOfProcess(), named: name !== undefined };
}

// As the broker accepts it.
function checkName(name: unknown): void {
  if (typeof name === 'string' && name !== '' && !/[\p{Cc}\p{Cs}]/u.test(name) && Buffer.byteLength(name) <= NAME_BYTES_MAX) return;
  throw new InvalidOption(`name: must be a string of 1 to ${NAME_BYTES_MAX} bytes without control characters, not ${describe(name)}`);
}

function checkTls(tls: TlsFiles): void {
  if (typeof tls !== 'object' || tls === null) throw new InvalidOption(`tls: must be true or { ca, cert, key }, not ${describe(tls)}`);
  checkNames('tls', tls, new Set(['ca', 'cert', 'key']));
  if ((tls.cert === undefined) !== (tls.key === undefined)) throw new InvalidOption('tls: cert and key go together; give both or neither');
  const files = tlsOf(tls);
  try {
    createSecureContext(files);
  } catch (error) {
    throw new InvalidOption(`tls: the files must be PEM certificates and a matching key: ${toError(error).message}`);
  }
}

function nameOfProcess(): string {
  return `${hostname()}-${process.pid}-${Math.random().toString(36).slice(2, 8)}`;
}

/** A node, as a connection finds it that begins now. */
export async function targetOf(address: string, options: CheckedOptions): Promise<CallTarget> {
  const isTcp = (server: string): boolean => unixPath(server) === undefined;
  const names = options.servers.filter(isTcp).map(server => server.replace(/:\d+$/, '').replace(/^\[|\]$/g, ''));
  return { address, tls: isTcp(address) ? tlsOf(options.tls) : undefined, names, gzip: options.compression === 'gzip', authorization: await authorizationOf(options) };
}

function tlsOf(tls: boolean | TlsFiles | undefined): ConnectionOptions | undefined {
  if (tls === undefined || tls === false) return undefined;
  if (tls === true) return {};
  const read = (name: keyof TlsFiles): string | undefined => {
    const value = tls[name];
    if (value === undefined || value.includes('-----BEGIN')) return value;
    let text;
    try {
      text = readFileSync(value, 'utf8');
    } catch (error) {
      // The value may be a key in another encoding.
      if (value.length > PATH_LENGTH_MAX) throw new InvalidOption(`tls.${name}: is neither a PEM text nor the path of a file`);
      throw new InvalidOption(`tls.${name}: cannot read ${value}: ${toError(error).message}`);
    }
    if (!text.includes('-----BEGIN')) throw new InvalidOption(`tls.${name}: ${value} is not a PEM file`);
    return text;
  };
  return { ca: read('ca'), cert: read('cert'), key: read('key') };
}

/** The metadata "authorization"; undefined: none is needed. */
export async function authorizationOf({ user, password, token }: ConnectOptions): Promise<string | undefined> {
  if (user !== undefined) return `Basic ${Buffer.from(`${user}:${password}`).toString('base64')}`;
  if (token === undefined) return undefined;
  return `Bearer ${checkToken(typeof token === 'function' ? await token() : token)}`;
}

function checkToken(token: unknown): string {
  if (typeof token !== 'string') throw new InvalidOption(`token: must be a string, not ${describe(token)}`);
  const text = token.trim();
  if (!/^[\x21-\x7e]+$/.test(text)) throw new InvalidOption(`token: ${text === '' ? 'is empty' : 'contains a space, a line break or another invalid character'}`);
  return text;
}
