// SPDX-License-Identifier: Apache-2.0
//
// The nodes that the client knows: those that the application has named, in random order, and those that the cluster has told
// of. Names go around until one answers.
import { InvalidOption } from './errors.js';

const DEFAULT_PORT = 7450;
// More than a cluster has nodes. Their addresses may change with each restart.
const FORMER_MAX = 16;
const PATH_BYTES_MAX = 107;

/** Of unix:PATH, unix://PATH or an absolute path. "unix:7450" is a port of a host named unix. */
export function unixPath(address: string): string | undefined {
  const [, afterScheme, alone] = /^(?:unix:(?:\/\/)?(?!\d+$)(.*)|(\/.*))$/s.exec(address) ?? [];
  return alone ?? afterScheme;
}

/** HOST:PORT or unix:PATH of what people write: a port can be left out, an IPv6 address has brackets or no port. */
export function checkAddress(address: unknown): string {
  const text = String(address).trim();
  const path = unixPath(text);
  if (path !== undefined) {
    if (path !== '' && Buffer.byteLength(path) <= PATH_BYTES_MAX && !path.includes('\0')) return `unix:${path}`;
    throw new InvalidOption(`servers: ${JSON.stringify(address)}: the path of a Unix socket has 1 to ${PATH_BYTES_MAX} bytes`);
  }
  const [, name, port] = /^(\[[0-9a-f:.%]+\]|[^\s:/@]+)(?::(\d{1,5}))?$/i.exec(text) ?? [];
  if (name !== undefined && (port === undefined || (Number(port) > 0 && Number(port) < 65_536))) return `${name}:${port ?? DEFAULT_PORT}`;
  if (/^[0-9a-f:]+$/i.test(text) && text.split(':').length > 2) return `[${text}]:${DEFAULT_PORT}`;
  throw new InvalidOption(`servers: ${JSON.stringify(address)} is not an address; use HOST:PORT, such as 127.0.0.1:${DEFAULT_PORT}`);
}

export class Endpoints {
  readonly #named: string[];
  #all: string[];
  #told: string[] = [];
  // A node tells only of the nodes that it reaches. If it is cut off, these are the ones to move to. The latest come first.
  #former: string[] = [];
  // Nodes of other regions.
  #fallbacks: string[] = [];
  #next = 0;
  // Attempts in turn since the last session.
  #misses = 0;
  #preferred: string[] = [];

  constructor(named: string[]) {
    this.#named = shuffled(named);
    this.#all = this.#named;
  }

  get size(): number {
    return this.#all.length + this.#former.length;
  }
  /** All but these addresses. Named ones come last, because they may be other names of the same node. */
  otherThan(addresses: string[]): string[] {
    return [...new Set([...shuffled(this.#told), ...this.#former, ...this.#named])].filter(address => !addresses.includes(address));
  }
  next(): string {
    if (this.#preferred.length > 0) return this.#preferred.shift()!;
    const place = this.#misses++ % (this.#all.length + this.#fallbacks.length);
    return place < this.#all.length ? this.#all[this.#next++ % this.#all.length] : this.#fallbacks[place - this.#all.length];
  }
  /** These are tried next, once. */
  prefer(addresses: string[]): void {
    this.#preferred = [...new Set(this.#allowed(addresses))];
  }
  /** The node that was reached at `address`. A name may stand for all nodes, but a Unix socket is one. */
  preferSame(address: string, nodeAddress: string): void {
    this.prefer(unixPath(address) === undefined ? [nodeAddress, address] : [address]);
  }
  /** What a node says of its cluster. One that says nothing takes nothing back. */
  learn(said: string[], fallbacks: string[] = []): void {
    this.#misses = 0;
    const told = this.#allowed(said);
    if (told.length === 0) return;
    this.#all = [...new Set([...this.#named, ...told])];
    this.#former = [...this.#told, ...this.#former].filter(address => !this.#all.includes(address)).slice(0, FORMER_MAX);
    this.#told = told;
    this.#fallbacks = shuffled(this.#allowed(fallbacks));
  }

  // Only the application names Unix sockets.
  #allowed(addresses: string[]): string[] {
    return addresses.filter(address => address !== '' && (unixPath(address) === undefined || this.#named.includes(address)));
  }
}

function shuffled(addresses: string[]): string[] {
  const result = [...addresses];
  for (let at = result.length - 1; at > 0; at--) {
    const other = Math.floor(Math.random() * (at + 1));
    [result[at], result[other]] = [result[other], result[at]];
  }
  return result;
}
