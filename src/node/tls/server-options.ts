/** Settings and keys of a listener → what Node's TLS servers take. */
import { constants } from 'node:crypto';
import type { SecureContextOptions, TlsOptions } from 'node:tls';
import type { TlsSettings } from '../../std/tls-settings.ts';
import type { TlsMaterial } from './tls-material.ts';

/** Has to be set where clients show certificates, or their sessions can not be taken up again, which Java's clients try. */
const SESSION_CONTEXT = 'flotilla';

interface Resumption {
  /**
   * Only for servers that look at the certificate themselves: Node calls a resumed TLS 1.3 session `authorized` even if
   * the client never showed one, and does not notice that one has expired since.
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
    // With "requested", whoever shows none is let in, and a bad one is refused afterwards.
    rejectUnauthorized: clientAuth === 'required',
  };
}

/** What is spoken, at either end and whatever the keys. */
export function protocolOptions(
  { protocols, cipherSuites }: TlsSettings,
  { resumes }: Resumption,
): SecureContextOptions {
  return {
    // A certificate that is trusted itself is enough, as for Java. Only clients heed this: see trust-anchors.ts.
    allowPartialTrustChain: true,
    minVersion: protocols.includes('TLSv1.2') ? 'TLSv1.2' : 'TLSv1.3',
    maxVersion: protocols.includes('TLSv1.3') ? 'TLSv1.3' : 'TLSv1.2',
    ciphers: cipherSuites.join(':'),
    secureOptions: constants.SSL_OP_NO_RENEGOTIATION | (resumes ? 0 : constants.SSL_OP_NO_TICKET),
  };
}
