import { constants } from 'node:crypto';
import type { SecureContextOptions, TlsOptions } from 'node:tls';
import type { TlsSettings } from '../../std/tls-settings.ts';
import type { TlsMaterial } from './tls-material.ts';
import { defaultSuites } from './weak-suites.ts';

/** Required for session resumption with client certificates, which Java clients attempt. */
const SESSION_CONTEXT = 'flotilla';

interface Resumption {
  /**
   * Only for servers that check the certificate themselves. Node reports a resumed TLS 1.3 session as `authorized` even
   * if the client never presented a certificate, or it has expired since.
   */
  readonly resumes: boolean;
}

export function serverOptions(settings: TlsSettings, material: TlsMaterial, { resumes }: Resumption): TlsOptions {
  const { clientAuth } = settings;
  return {
    key: material.key,
    cert: material.certificate,
    ...(material.authorities.length === 0 ? {} : { ca: [...material.authorities] }),
    ...(material.revocationLists.length === 0 ? {} : { crl: [...material.revocationLists] }),
    ...protocolOptions(settings, { resumes }),
    sessionIdContext: SESSION_CONTEXT,
    requestCert: clientAuth !== 'none',
    // With "requested", a missing certificate is accepted, and an invalid one is rejected after the handshake.
    rejectUnauthorized: clientAuth === 'required',
  };
}

/** Protocol options for both servers and clients. */
export function protocolOptions(
  { protocols, cipherSuites }: TlsSettings,
  { resumes }: Resumption,
): SecureContextOptions {
  return {
    // As in Java, any trusted certificate ends a chain. Only clients honor this: see trust-anchors.ts.
    allowPartialTrustChain: true,
    minVersion: protocols.includes('TLSv1.2') ? 'TLSv1.2' : 'TLSv1.3',
    maxVersion: protocols.includes('TLSv1.3') ? 'TLSv1.3' : 'TLSv1.2',
    ciphers: cipherSuites.length === 0 ? defaultSuites() : cipherSuites.join(':'),
    secureOptions: constants.SSL_OP_NO_RENEGOTIATION | (resumes ? 0 : constants.SSL_OP_NO_TICKET),
  };
}
