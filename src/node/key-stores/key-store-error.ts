/** The message completes "FILE cannot be used: …". */
export class KeyStoreError extends Error {
  override name = 'KeyStoreError';
}
