import type { IncomingHttpHeaders } from 'node:http';
import type { ObjectStoreErrorKind } from '../../std/object-store.ts';
import type { HttpAnswer } from '../http/http-exchange.ts';
import { parseXml, textOf } from '../s3/xml.ts';

const TRANSIENT_STATUSES = [408, 409, 429, 500, 502, 503, 504, 507];
const CORRUPTED_IN_TRANSIT = /Md5Mismatch|doesn't match calculated/;
const NO_BUCKET = /ContainerNotFound|bucket does not exist/;
/** Azure reports these with status 409, but no retry helps. */
const LOCKED = /^(BlobImmutable|BlobArchived|SnapshotsPresent)/;

/** An error response of Google, in JSON or plain text, or of Azure, in XML. Its message may contain secrets. */
export class StatusError extends Error {
  readonly status: number;
  /** Only Azure sends one. */
  readonly code: string;
  readonly headers: IncomingHttpHeaders;

  constructor({ status, headers, body }: HttpAnswer) {
    const text = Buffer.from(body.subarray(0, 65_536)).toString();
    const xml = parseXml(text);
    const code = String(headers['x-ms-error-code'] ?? textOf(xml, 'Code') ?? '');
    const message = textOf(xml, 'Message') ?? /"message":\s*"((?:[^"\\]|\\.)*)"/.exec(text)?.[1] ?? text;
    super(`${status} ${code} ${message.replace(/\sRequestId:.*/s, '')}`.replace(/\s+/g, ' ').trim());
    this.status = status;
    this.code = code;
    this.headers = headers;
  }

  get kind(): ObjectStoreErrorKind {
    const { status, code, message } = this;
    if (status === 401 || status === 403 || LOCKED.test(code)) return 'denied';
    // Any other 404 may come from a load balancer without a backend.
    if (status === 404) return NO_BUCKET.test(message) ? 'refused' : 'unavailable';
    return TRANSIENT_STATUSES.includes(status) || CORRUPTED_IN_TRANSIT.test(message) ? 'unavailable' : 'refused';
  }
}

export function hasStatus(error: unknown, ...statuses: readonly number[]): error is StatusError {
  return error instanceof StatusError && statuses.includes(error.status);
}
