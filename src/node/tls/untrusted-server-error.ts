const UNKNOWN_AUTHORITY = [
  'DEPTH_ZERO_SELF_SIGNED_CERT',
  'SELF_SIGNED_CERT_IN_CHAIN',
  'UNABLE_TO_GET_ISSUER_CERT',
  'UNABLE_TO_GET_ISSUER_CERT_LOCALLY',
  'UNABLE_TO_VERIFY_LEAF_SIGNATURE',
];

/** A server's certificate is signed by an unknown CA, so retrying does not help. */
export class UntrustedServerError extends Error {}

/** Adds the fix to an unknown-CA error. */
export function explained(error: NodeJS.ErrnoException): Error {
  if (!UNKNOWN_AUTHORITY.includes(error.code ?? '')) return error;
  const remedy = "start the broker with NODE_EXTRA_CA_CERTS=FILE, a PEM file with the server's CA";
  return Object.assign(new UntrustedServerError(`${error.message}: ${remedy}`), { code: error.code });
}
