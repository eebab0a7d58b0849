/** Codes of RFC 9113, section 7, as far as we use them. */
export const ERROR_CODE = {
  none: 0,
  protocol: 1,
  flowControl: 3,
  frameSize: 6,
  refusedStream: 7,
  cancel: 8,
  compression: 9,
  enhanceYourCalm: 11,
  inadequateSecurity: 12,
} as const;
export type ErrorCode = (typeof ERROR_CODE)[keyof typeof ERROR_CODE];

/** A protocol violation by the peer. It closes the connection. */
export class Http2Error extends Error {
  override name = 'Http2Error';
  readonly code: ErrorCode;

  constructor(message: string, code: ErrorCode = ERROR_CODE.protocol) {
    super(message);
    this.code = code;
  }
}
