// SPDX-License-Identifier: Apache-2.0
//
// The option `servers`: addresses, or belfry://[USER[:PASSWORD]@]HOST[:PORT][,HOST[:PORT]...]; belfrys:// asks for TLS. No
// error quotes a URL, because any part of a mistyped one may be the password.
import { describe } from './arguments.js';
import { checkAddress, unixPath } from './endpoints.js';
import { InvalidOption } from './errors.js';

export interface Servers {
  addresses: string[];
  user?: string;
  password?: string;
  /** Left out: no URL says. */
  tls?: boolean;
}

const SCHEME = /^belfry(s?):\/\//i;
const BEFORE_URL = /,(?=\s*belfrys?:\/\/)/i;
// Docker's --env-file passes the quotes around a value on.
const QUOTED = /^(["'])(.*)\1$/;
const EXAMPLE = 'belfry://USER:PASSWORD@HOST:PORT';

/** Without `given`: BELFRY_URL, or this machine. */
export function checkServers(given: unknown): Servers {
  const name = given === undefined ? 'BELFRY_URL' : 'servers';
  const texts = given === undefined ? [process.env.BELFRY_URL || '127.0.0.1'] : typeof given === 'string' || given instanceof URL ? [given] : given;
  if (!Array.isArray(texts)) throw new InvalidOption(`servers: must be HOST:PORT, a URL or a list, not ${describe(given)}`);
  if (texts.length === 0) throw new InvalidOption('servers: specify at least one address');
  const all = texts.flatMap(text => String(text).trim().replace(QUOTED, '$2').split(BEFORE_URL)).map(text => parse(name, text));
  const tls = all.some(each => each.tls);
  if (tls && all.some(each => each.tls === false)) throw new InvalidOption(`${name}: only some of the URLs ask for TLS; begin all with belfrys://`);
  const [login, ...others] = all.filter(({ user }) => user !== undefined);
  if (others.some(({ user, password }) => user !== login.user || password !== login.password)) {
    throw new InvalidOption(`${name}: the URLs have different users or passwords`);
  }
  return { ...login, tls, addresses: all.flatMap(({ addresses }) => addresses) };
}

function parse(name: string, given: string): Servers {
  const text = given.trim();
  const scheme = SCHEME.exec(text);
  const isUrl = scheme !== null;
  const tls = isUrl ? scheme[1] !== '' : undefined;
  const hosts = text.split(',').filter(part => unixPath(part.trim()) === undefined).join();
  if (!isUrl && /[@/]/.test(hosts)) throw new InvalidOption(`${name}: not an address; use HOST:PORT, or a URL of the form ${EXAMPLE}`);
  if (!isUrl && (name === 'servers' || hosts !== text)) return { addresses: text.split(',').map(checkAddress) };
  const rest = text.replace(SCHEME, '');
  const at = rest.lastIndexOf('@');
  let addresses;
  try {
    addresses = rest.slice(at + 1).replace(/\/$/, '').split(',').map(checkAddress);
  } catch {
    throw new InvalidOption(`${name}: the URL has no valid HOST or HOST:PORT; use the form ${EXAMPLE}`);
  }
  if (at === -1) return { addresses, tls };
  const [user, ...password] = rest.slice(0, at).split(':');
  if (user === '') throw new InvalidOption(`${name}: the URL has no user before its password`);
  return { addresses, tls, user: percentDecoded(user), password: password.length === 0 ? undefined : percentDecoded(password.join(':')) };
}

// A % without two hexadecimal digits stands for itself.
function percentDecoded(text: string): string {
  return text.replace(/(%[0-9a-f]{2})+/gi, escapes => Buffer.from(escapes.replaceAll('%', ''), 'hex').toString());
}
