/**
 * An {@link ObjectStore} on S3. Each write stores a unique id in the object's metadata. If a retried create finds the
 * key taken, that id shows whether its own earlier attempt succeeded.
 */
import { toHex } from '../../std/hex.ts';
import { checkObjectKey } from '../../std/object-key.ts';
import { checkRange } from '../../std/object-range.ts';
import {
  type ByteRange,
  OBJECTS_PER_PAGE,
  type ObjectPage,
  type ObjectStore,
  ObjectStoreError,
  type StoredObject,
} from '../../std/object-store.ts';
import { type Deadline, withDeadline } from '../http/deadline.ts';
import { bytesOfRange, rangeHeader } from '../http/range-request.ts';
import { removeEach } from '../http/remove-each.ts';
import { nodeRandom } from '../node-random.ts';
import { S3Client, S3Error, type S3Settings } from './s3-client.ts';
import { type ChecksumKind, checksumHeaders, isWrittenBy, type Upload, uploadInParts, WRITE_ID } from './upload.ts';
import { UploadBody } from './upload-body.ts';
import { elementsOf, parseXml, textOf } from './xml.ts';

const NOTHING = new Uint8Array(0);

export class S3ObjectStore implements ObjectStore {
  readonly location: string;
  readonly #client: S3Client;
  /** Falls back to MD5 once the server rejects CRC32C. */
  #checksum: ChecksumKind = 'crc32c';

  constructor(settings: S3Settings) {
    this.#client = new S3Client(settings);
    this.location = `s3://${settings.bucket}`;
  }

  create(key: string, content: readonly Uint8Array[]): Promise<'created' | 'exists'> {
    return this.#upload(key, content, true);
  }

  async put(key: string, content: readonly Uint8Array[]): Promise<void> {
    await this.#upload(key, content, false);
  }

  async read(key: string, range?: ByteRange, memory?: Uint8Array): Promise<Uint8Array | undefined> {
    checkObjectKey(key);
    if (range !== undefined) checkRange(range);
    // HTTP has no empty range: servers would send everything.
    if (range?.to !== undefined && range.to <= range.from) {
      return (await this.sizeOf(key)) === undefined ? undefined : NOTHING;
    }
    const headers: Record<string, string> = range === undefined ? {} : { range: rangeHeader(range) };
    const answer = await this.#call((deadline) =>
      this.#client.send({ method: 'GET', key, headers, expects: [404, 416], memory }, deadline),
    );
    if (answer.status === 404) return undefined;
    if (answer.status === 416) return NOTHING;
    if (range === undefined) return answer.body;
    const bytes = bytesOfRange(range, answer);
    if (bytes === undefined) throw this.#misread(key, `a range other than ${rangeHeader(range)}`);
    return bytes;
  }

  async sizeOf(key: string): Promise<number | undefined> {
    checkObjectKey(key);
    const answer = await this.#call((deadline) => this.#client.send({ method: 'HEAD', key, expects: [404] }, deadline));
    if (answer.status === 404) {
      // Without this header, only the body of a GET tells the store's 404 from that of a load balancer.
      if ('x-amz-request-id' in answer.headers || (await this.read(key, { from: 0, to: 1 })) === undefined)
        return undefined;
      throw new ObjectStoreError('unavailable', `HEAD ${this.location}/${key} returned 404, but the object exists`);
    }
    const length = answer.headers['content-length'];
    if (length === undefined) throw this.#misread(key, 'no content-length');
    return Number(length);
  }

  async list(prefix: string, after = ''): Promise<ObjectPage> {
    return this.#call(async (deadline) => {
      let token = '';
      for (;;) {
        const query = {
          'list-type': '2',
          'max-keys': `${OBJECTS_PER_PAGE}`,
          prefix,
          ...(after === '' ? {} : { 'start-after': after }),
          ...(token === '' ? {} : { 'continuation-token': token }),
        };
        const { body } = await this.#client.send({ method: 'GET', query }, deadline);
        const page = parsePage(Buffer.from(body).toString());
        if (page === undefined) throw this.#misread(prefix, 'no list of objects');
        // More pages can follow an empty one, for example while the store skips deleted versions.
        const { objects, isLast } = page;
        if (isLast || objects.length > 0) return { objects, isLast };
        token = page.token;
      }
    });
  }

  remove(keys: readonly string[]): Promise<void> {
    return removeEach(keys, (key) =>
      this.#call((deadline) => this.#client.send({ method: 'DELETE', key, expects: [404] }, deadline)),
    );
  }

  async #upload(key: string, content: readonly Uint8Array[], isNew: boolean): Promise<'created' | 'exists'> {
    checkObjectKey(key);
    const upload = { key, body: new UploadBody(content), writeId: toHex(nodeRandom.bytes(16)), isNew };
    return this.#call(async (deadline) => {
      deadline.allowFor(upload.body.sizeBytes);
      const checksum = this.#checksum;
      try {
        return await this.#uploadWith({ ...upload, checksum }, deadline);
      } catch (error) {
        if (checksum === 'md5' || !refusesChecksum(error)) throw error;
        const outcome = await this.#uploadWith({ ...upload, checksum: 'md5' }, deadline);
        this.#checksum = 'md5';
        return outcome;
      }
    });
  }

  async #uploadWith(upload: Upload, deadline: Deadline): Promise<'created' | 'exists'> {
    const { key, body, isNew, writeId } = upload;
    if (body.sizeBytes > this.#client.limits.singleBytesMax) return uploadInParts(this.#client, upload, deadline);
    const headers = {
      [WRITE_ID]: writeId,
      ...(isNew ? { 'if-none-match': '*' } : {}),
      ...(await checksumHeaders(body, upload.checksum)),
    };
    const expects = isNew ? [412] : [];
    try {
      const answer = await this.#client.send({ method: 'PUT', key, headers, body, expects }, deadline);
      if (answer.status !== 412) return 'created';
      return answer.attempts > 1 && (await isWrittenBy(this.#client, upload, deadline)) ? 'created' : 'exists';
    } catch (error) {
      if (!isNew || !(error instanceof S3Error) || !error.isReset) throw error;
      // Some servers send 100 Continue, then 412, and close with the body unread. The reset can overtake the 412.
      const found = await this.#client.send({ method: 'HEAD', key, expects: [404] }, deadline);
      if (found.status === 404) throw error;
      return found.headers[WRITE_ID] === writeId ? 'created' : 'exists';
    }
  }

  #misread(key: string, what: string): ObjectStoreError {
    return new ObjectStoreError('unavailable', `The response for ${this.location}/${key} has ${what}`);
  }

  #call<T>(work: (deadline: Deadline) => Promise<T>): Promise<T> {
    return withDeadline(this.#client.limits.callMs, work);
  }
}

/** Some servers do not support CRC32C, or any checksum header. */
function refusesChecksum(error: unknown): boolean {
  if (!(error instanceof S3Error)) return false;
  return (
    error.status === 501 || (error.status === 400 && error.code !== 'BadDigest' && /checksum/i.test(error.message))
  );
}

function parsePage(text: string): (ObjectPage & { token: string }) | undefined {
  const xml = parseXml(text);
  const isTruncated = textOf(xml, 'IsTruncated');
  const token = textOf(xml, 'NextContinuationToken') ?? '';
  if (!text.includes('</ListBucketResult') || (isTruncated !== 'true' && isTruncated !== 'false')) return undefined;
  const objects: StoredObject[] = [];
  for (const element of elementsOf(xml, 'Contents')) {
    const key = textOf(element, 'Key');
    const sizeBytes = Number(textOf(element, 'Size') || Number.NaN);
    const modifiedMs = Date.parse(textOf(element, 'LastModified') ?? '');
    if (key === undefined || Number.isNaN(sizeBytes) || Number.isNaN(modifiedMs)) return undefined;
    objects.push({ key, sizeBytes, modifiedMs });
  }
  const isLast = isTruncated === 'false';
  return isLast || objects.length > 0 || token !== '' ? { objects, isLast, token } : undefined;
}
