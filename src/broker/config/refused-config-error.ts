/** An invalid config value. The message gives the reason, for INVALID_CONFIG or a startup error. */
export class RefusedConfigError extends Error {
  override name = 'RefusedConfigError';
}
