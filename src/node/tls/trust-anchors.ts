/** Converts a trust store so that OpenSSL trusts the same certificates as Java. */
import type { X509Certificate } from 'node:crypto';

/** OpenSSL's trust settings that follow a certificate: trusted for TLS servers and clients. */
const TRUSTED_FOR_TLS = Buffer.from('3016301406082b0601050507030106082b06010505070302', 'hex');

/**
 * Returns PEM. OpenSSL requires a chain to a self-signed root, and Node's servers ignore the option that relaxes this.
 * So an intermediate CA whose issuer is not in the store is marked as trusted itself, which excludes its siblings.
 */
export function trustAnchors(trusted: readonly X509Certificate[]): string[] {
  return trusted.map((certificate) => {
    if (!isIntermediateAnchor(certificate, trusted)) return certificate.toString();
    const lines = Buffer.concat([certificate.raw, TRUSTED_FOR_TLS])
      .toString('base64')
      .replace(/.{1,64}/g, '$&\n');
    return `-----BEGIN TRUSTED CERTIFICATE-----\n${lines}-----END TRUSTED CERTIFICATE-----\n`;
  });
}

function isIntermediateAnchor(certificate: X509Certificate, trusted: readonly X509Certificate[]): boolean {
  return certificate.ca && !trusted.some((issuer) => certificate.checkIssued(issuer));
}
