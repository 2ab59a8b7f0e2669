// SPDX-License-Identifier: Apache-2.0
//
// The option `servers`: addresses, or belfry://[USER[:PASSWORD]@]HOST[:PORT][,HOST[:PORT]...]. No error quotes a URL, because any part
// of a mistyped one may be the password.
import { describe } from './arguments.js';
import { checkAddress, unixPath } from './endpoints.js';
import { InvalidOption } from './errors.js';

export interface Servers {
  addresses: string[];
  user?: string;
  password?: string;
}

const SCHEME = 'belfry://';
const EXAMPLE = 'belfry://USER:PASSWORD@HOST:PORT';

/** Without `given`: BELFRY_URL, or this machine. */
export function checkServers(given: unknown): Servers {
  if (given === undefined) return parse('BELFRY_URL', process.env.BELFRY_URL || '127.0.0.1');
  if (typeof given === 'string') return parse('servers', given);
  if (!Array.isArray(given)) throw new InvalidOption(`servers: must be HOST:PORT, a URL or a list, not ${describe(given)}`);
  if (given.length === 0) throw new InvalidOption('servers: specify at least one address');
  const all = given.map(server => parse('servers', String(server)));
  const [login, ...others] = all.filter(({ user }) => user !== undefined);
  if (others.some(({ user, password }) => user !== login.user || password !== login.password)) {
    throw new InvalidOption('servers: the URLs have different users or passwords');
  }
  return { ...login, addresses: all.flatMap(({ addresses }) => addresses) };
}

function parse(name: string, given: string): Servers {
  const text = given.trim();
  const isUrl = text.startsWith(SCHEME);
  const hosts = text.split(',').filter(part => unixPath(part.trim()) === undefined).join();
  if (!isUrl && /[@/]/.test(hosts)) throw new InvalidOption(`${name}: not an address; use HOST:PORT, or a URL of the form ${EXAMPLE}`);
  if (!isUrl && (name === 'servers' || hosts !== text)) return { addresses: text.split(',').map(checkAddress) };
  const rest = isUrl ? text.slice(SCHEME.length) : text;
  const at = rest.lastIndexOf('@');
  let addresses;
  try {
    addresses = rest.slice(at + 1).replace(/\/$/, '').split(',').map(checkAddress);
  } catch {
    throw new InvalidOption(`${name}: the URL has no valid HOST or HOST:PORT; use the form ${EXAMPLE}`);
  }
  if (at === -1) return { addresses };
  const [user, ...password] = rest.slice(0, at).split(':');
  if (user === '') throw new InvalidOption(`${name}: the URL has no user before its password`);
  return { addresses, user: percentDecoded(user), password: password.length === 0 ? undefined : percentDecoded(password.join(':')) };
}

// A % without two hexadecimal digits stands for itself.
function percentDecoded(text: string): string {
  return text.replace(/(%[0-9a-f]{2})+/gi, escapes => Buffer.from(escapes.replaceAll('%', ''), 'hex').toString());
}
