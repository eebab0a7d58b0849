/** Upload helpers, and atomic multipart uploads. */
import { crc32cShifted } from '../../std/crc32c-combine.ts';
import { ObjectStoreError } from '../../std/object-store.ts';
import { Deadline } from '../http/deadline.ts';
import type { S3Client } from './s3-client.ts';
import { toBase64, UploadBody } from './upload-body.ts';
import { escapeXml, parseXml, textOf } from './xml.ts';

/** MD5 is ten times slower, but every server supports it. */
export type ChecksumKind = 'crc32c' | 'md5';

export interface Upload {
  readonly key: string;
  readonly body: UploadBody;
  /** Stored in the object's metadata to identify this write. */
  readonly writeId: string;
  /** Create only if the key does not exist. */
  readonly isNew: boolean;
  readonly checksum: ChecksumKind;
}

export const WRITE_ID = 'x-amz-meta-flotilla-write';
const CRC32C = 'x-amz-checksum-crc32c';
const CHECKSUM_TYPE = 'x-amz-checksum-type';
/** Each conflict restarts the whole upload. */
const CONFLICTS_MAX = 3;

export async function checksumHeaders(body: UploadBody, kind: ChecksumKind): Promise<Record<string, string>> {
  if (kind === 'md5') return { 'content-md5': await body.digest('md5', 'base64') };
  return { [CRC32C]: toBase64(await body.crc32c()) };
}

/** Whether the stored object came from this upload. */
export async function isWrittenBy(client: S3Client, { key, writeId }: Upload, deadline: Deadline): Promise<boolean> {
  const { headers } = await client.send({ method: 'HEAD', key, expects: [404] }, deadline);
  return headers[WRITE_ID] === writeId;
}

export async function uploadInParts(
  client: S3Client,
  upload: Upload,
  deadline: Deadline,
): Promise<'created' | 'exists'> {
  for (let conflicts = 0; conflicts < CONFLICTS_MAX; conflicts++) {
    const outcome = await tryInParts(client, upload, deadline);
    if (outcome !== 'conflict') return outcome;
  }
  throw new ObjectStoreError('unavailable', `The upload of ${upload.key} keeps conflicting with concurrent writes`);
}

async function tryInParts(
  client: S3Client,
  upload: Upload,
  deadline: Deadline,
): Promise<'created' | 'exists' | 'conflict'> {
  const { key, writeId, isNew, checksum } = upload;
  const withCrc = checksum === 'crc32c';
  const headers = {
    [WRITE_ID]: writeId,
    ...(withCrc ? { 'x-amz-checksum-algorithm': 'CRC32C', [CHECKSUM_TYPE]: 'FULL_OBJECT' } : {}),
  };
  const begun = await client.send({ method: 'POST', key, query: { uploads: '' }, headers }, deadline);
  const uploadId = textOf(parseXml(Buffer.from(begun.body).toString()), 'UploadId');
  if (!uploadId) throw new ObjectStoreError('unavailable', `The store returned no upload id for ${key}`);
  let isFinished = false;
  try {
    const { parts, crc } = await sendParts(client, { ...upload, uploadId }, deadline);
    const answer = await client.send(
      {
        method: 'POST',
        key,
        query: { uploadId },
        headers: {
          ...(isNew ? { 'if-none-match': '*' } : {}),
          ...(withCrc ? { [CRC32C]: toBase64(crc), [CHECKSUM_TYPE]: 'FULL_OBJECT' } : {}),
        },
        body: parts,
        expects: [404, 409, 412],
      },
      deadline,
    );
    isFinished = answer.status === 200 || (answer.attempts > 1 && (await isWrittenBy(client, upload, deadline)));
    if (isFinished) return 'created';
    if (answer.status === 409) return 'conflict';
    if (answer.status === 412 && isNew) return 'exists';
    throw new ObjectStoreError('unavailable', `The multipart upload of ${key} was aborted by another client`);
  } finally {
    if (!isFinished) abort(client, key, uploadId);
  }
}

/** Sequential, since one connection is rarely the bottleneck and all parts are already in memory. */
async function sendParts(
  client: S3Client,
  { key, body, checksum, uploadId }: Upload & { readonly uploadId: string },
  deadline: Deadline,
): Promise<{ parts: UploadBody; crc: number }> {
  const { partBytes } = client.limits;
  const parts: string[] = [];
  let crc = 0;
  for (let from = 0; from < body.sizeBytes; from += partBytes) {
    const part = body.slice(from, Math.min(from + partBytes, body.sizeBytes));
    const headers = await checksumHeaders(part, checksum);
    const partNumber = `${parts.length + 1}`;
    const query = { partNumber, uploadId };
    const answer = await client.send({ method: 'PUT', key, query, headers, body: part }, deadline);
    const sum = headers[CRC32C];
    if (sum !== undefined) crc = crc32cShifted(crc, part.sizeBytes) ^ Buffer.from(sum, 'base64').readUInt32BE();
    const checked = sum === undefined ? '' : `<ChecksumCRC32C>${sum}</ChecksumCRC32C>`;
    const tag = `<ETag>${escapeXml(answer.headers.etag ?? '')}</ETag>`;
    parts.push(`<Part><PartNumber>${partNumber}</PartNumber>${tag}${checked}</Part>`);
  }
  return { parts: xmlBody(parts), crc: crc >>> 0 };
}

function xmlBody(parts: readonly string[]): UploadBody {
  const name = 'CompleteMultipartUpload';
  const xml = `<${name} xmlns="http://s3.amazonaws.com/doc/2006-03-01/">${parts.join('')}</${name}>`;
  return new UploadBody([Buffer.from(xml)]);
}

/** Best effort, in the background. Leftover parts only cost storage until a lifecycle rule removes them. */
function abort(client: S3Client, key: string, uploadId: string): void {
  const deadline = new Deadline(client.limits.callMs);
  client
    .send({ method: 'DELETE', key, query: { uploadId }, expects: [404] }, deadline)
    .catch(() => undefined)
    .finally(() => deadline.cancel());
}
