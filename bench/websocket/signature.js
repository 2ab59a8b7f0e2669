// SPDX-License-Identifier: Apache-2.0
//
// The Pusher app of the benchmark, and how requests to its HTTP API are signed.
import { createHash, createHmac, timingSafeEqual } from 'node:crypto';
import { readFileSync } from 'node:fs';

export const APP = JSON.parse(readFileSync(new URL('app.json', import.meta.url)));
const SIGNATURE = '&auth_signature=';

const md5 = body => createHash('md5').update(body).digest('hex');
const signatureOf = (path, query) => createHmac('sha256', APP.secret).update(`POST\n${path}\n${query}`).digest('hex');

// The path with the query that authorizes a POST of this body.
export function signed(path, body) {
  const query = `auth_key=${APP.key}&auth_timestamp=${Math.floor(Date.now() / 1000)}&auth_version=1.0&body_md5=${md5(body)}`;
  return `${path}?${query}${SIGNATURE}${signatureOf(path, query)}`;
}

// Relies on the order of parameters that signed() writes.
export function isSigned(url, body) {
  const [path, query = '', signature = ''] = url.split(/\?|&auth_signature=/);
  const expected = signatureOf(path, query);
  return query.endsWith(md5(body)) && signature.length === expected.length && timingSafeEqual(Buffer.from(signature), Buffer.from(expected));
}
