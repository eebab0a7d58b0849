import type { HeaderFields } from './hpack.ts';
import { ERROR_CODE } from './http2-error.ts';

/** The codes that we send or handle. */
export const STATUS = {
  ok: 0,
  cancelled: 1,
  unknown: 2,
  invalidArgument: 3,
  deadlineExceeded: 4,
  notFound: 5,
  permissionDenied: 7,
  resourceExhausted: 8,
  failedPrecondition: 9,
  aborted: 10,
  unimplemented: 12,
  internal: 13,
  unavailable: 14,
  unauthenticated: 16,
} as const;

export interface CallStatus {
  /** One of {@link STATUS}, or whatever a peer says. */
  readonly code: number;
  readonly details: string;
}

const DETAILS_LENGTH_MAX = 4096;

/** gRPC's mapping for responses without a grpc-status, such as the error page of a proxy. Others are UNKNOWN. */
const BY_HTTP_STATUS: ReadonlyMap<string, number> = new Map([
  ['400', STATUS.internal],
  ['401', STATUS.unauthenticated],
  ['403', STATUS.permissionDenied],
  ['404', STATUS.unimplemented],
  ['429', STATUS.unavailable],
  ['502', STATUS.unavailable],
  ['503', STATUS.unavailable],
  ['504', STATUS.unavailable],
]);

/** gRPC's mapping for the error codes of RST_STREAM. Others are INTERNAL. */
const BY_RESET_CODE: ReadonlyMap<number, number> = new Map([
  [ERROR_CODE.refusedStream, STATUS.unavailable],
  [ERROR_CODE.cancel, STATUS.cancelled],
  [ERROR_CODE.enhanceYourCalm, STATUS.resourceExhausted],
  [ERROR_CODE.inadequateSecurity, STATUS.permissionDenied],
]);

export function statusOfReset(code: number): CallStatus {
  return { code: BY_RESET_CODE.get(code) ?? STATUS.internal, details: `The peer reset the stream with code ${code}` };
}

export function tooLarge(bytes: number, bytesMax: number): CallStatus {
  const details = `The peer sent a message of ${bytes} bytes, above the limit of ${bytesMax}`;
  return { code: STATUS.resourceExhausted, details };
}

export function encodeStatus({ code, details }: CallStatus): (readonly [string, string])[] {
  return [
    ['grpc-status', `${code}`],
    ['grpc-message', encodeURI(details).slice(0, DETAILS_LENGTH_MAX)],
  ];
}

export function decodeStatus(fields: HeaderFields): CallStatus {
  const code = fields.get('grpc-status');
  if (code !== undefined) return { code: Number(code), details: decodeDetails(fields.get('grpc-message') ?? '') };
  const httpStatus = fields.get(':status') ?? '200';
  const details =
    httpStatus === '200'
      ? 'The peer ended the call without a status'
      : `The peer responded with HTTP status ${httpStatus}`;
  return { code: BY_HTTP_STATUS.get(httpStatus) ?? STATUS.unknown, details };
}

function decodeDetails(message: string): string {
  try {
    return decodeURI(message);
  } catch {
    return message;
  }
}
