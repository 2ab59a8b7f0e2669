// SPDX-License-Identifier: Apache-2.0
//
// What to do when TLS keeps a client and a broker apart.

const UNTRUSTED = new Set(['UNABLE_TO_VERIFY_LEAF_SIGNATURE', 'UNABLE_TO_GET_ISSUER_CERT', 'UNABLE_TO_GET_ISSUER_CERT_LOCALLY',
  'SELF_SIGNED_CERT_IN_CHAIN', 'DEPTH_ZERO_SELF_SIGNED_CERT', 'CERT_SIGNATURE_FAILURE', 'INVALID_CA', 'INVALID_PURPOSE']);

/** undefined: it has nothing to do with TLS. */
export function explainConnectFailure(error: Error, tls: boolean): string | undefined {
  const { code = '' } = error as NodeJS.ErrnoException;
  if (!tls) return code === 'ECONNRESET' ? 'the broker closed the connection; if it uses TLS on this port, set `tls`' : undefined;
  if (code === 'ERR_SSL_WRONG_VERSION_NUMBER' || code === 'ERR_SSL_PACKET_LENGTH_TOO_LONG') {
    return 'the broker does not use TLS on this port; omit `tls`, or connect to another port';
  }
  if (code === 'ERR_TLS_CERT_ALTNAME_INVALID') {
    const { subjectaltname = '' } = (error as { cert?: { subjectaltname?: string } }).cert ?? {};
    return `the broker's TLS certificate is for other names (${subjectaltname || 'none'}); connect with one of these names`;
  }
  if (UNTRUSTED.has(code)) return `the broker's TLS certificate is not trusted (${error.message}); set tls.ca to the certificate authority (CA) that signed it`;
  if (code.startsWith('CERT_')) return `the broker's TLS certificate cannot be used: ${error.message}`;
  if (code.startsWith('ERR_SSL_') && code.includes('ALERT')) {
    return 'the broker refused the TLS connection: it may need a client certificate, or a different one (see its log); see tls.cert and tls.key';
  }
  return undefined;
}
