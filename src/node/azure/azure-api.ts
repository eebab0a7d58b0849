import { Readable } from 'node:stream';
import type { BlobItem, BlockBlobClient, ContainerClient } from '@azure/storage-blob';
import { compareObjectKeys } from '../../std/object-key.ts';
import type { ByteRange } from '../../std/object-store.ts';
import type { Attempt, CloudApi, CloudPage, CloudUpload, ListQuery, ObjectFacts } from '../cloud/cloud-api.ts';
import { hasStatus } from '../cloud/status-error.ts';
import type { HttpAnswer } from '../http/http-exchange.ts';
import type { UploadBody } from '../s3/upload-body.ts';

/** Metadata names cannot contain hyphens. */
const WRITE_ID = 'flotillawrite';

/** Azure's Blob API, which also serves accounts with a hierarchical namespace. */
export class AzureApi implements CloudApi {
  readonly location: string;
  readonly hasSuffixRanges = false;
  readonly #containerFor: (attempt: Attempt) => ContainerClient;

  constructor(location: string, containerFor: (attempt: Attempt) => ContainerClient) {
    this.location = location;
    this.#containerFor = containerFor;
  }

  checksumOf(body: UploadBody): Promise<string> {
    return body.digest('md5', 'base64');
  }

  async upload(attempt: Attempt, upload: CloudUpload): Promise<Pick<ObjectFacts, 'checksum'> | 'exists'> {
    const { key, body, checksum, writeId, isNew } = upload;
    try {
      const { contentMD5 } = await this.#blob(attempt, key).upload(() => Readable.from(body.pieces), body.sizeBytes, {
        conditions: isNew ? { ifNoneMatch: '*' } : {},
        metadata: { [WRITE_ID]: writeId },
        blobHTTPHeaders: { blobContentMD5: Buffer.from(checksum, 'base64') },
      });
      return { checksum: base64Of(contentMD5) };
    } catch (error) {
      if (isNew && hasCode(error, 'BlobAlreadyExists', 'ConditionNotMet')) return 'exists';
      throw error;
    }
  }

  async download(attempt: Attempt, key: string, range: ByteRange | undefined): Promise<HttpAnswer | undefined> {
    // The response is already in memory, and reading the library's stream would copy it.
    const watched = watching(attempt);
    const count = range?.to === undefined ? undefined : range.to - range.from;
    const found = await ifExists(this.#blob(watched, key).download(range?.from, count));
    return found === undefined || isDirectory(found) ? undefined : watched.answer;
  }

  async describe(attempt: Attempt, key: string): Promise<ObjectFacts | undefined> {
    const found = await ifExists(this.#blob(attempt, key).getProperties());
    if (found === undefined || isDirectory(found)) return undefined;
    const { blobType, contentLength, contentMD5, metadata } = found;
    if (blobType === undefined || contentLength === undefined) throw foreignResponse();
    return { sizeBytes: contentLength, checksum: base64Of(contentMD5), writeId: metadata?.[WRITE_ID] };
  }

  async list(attempt: Attempt, { prefix, after, limit, token }: ListQuery): Promise<CloudPage> {
    // A server may compare names in UTF-16, which is sure to agree with the order of bytes only for ASCII.
    const startFrom = after.replace(/\P{ASCII}.*/su, '');
    const isInside = startFrom.startsWith(prefix) && startFrom !== prefix;
    const watched = watching(attempt);
    const { value: page, done } = await this.#containerFor(watched)
      .listBlobsFlat({ prefix, includeMetadata: true, ...(isInside && { startFrom }) })
      .byPage({ maxPageSize: limit, ...(token && { continuationToken: token }) })
      .next();
    if (done || page.containerName === undefined) throw foreignResponse();
    const { blobItems } = page.segment;
    // Only hierarchical namespaces report this property, which the library drops.
    const isHierarchical = Buffer.from(watched.answer!.body).includes('<ResourceType>');
    const compare = isHierarchical ? compareWithSlashFirst : compareObjectKeys;
    const objects = blobItems
      .filter((item) => !isDirectory(item) && !item.name.endsWith('/') && compare(item.name, after) > 0)
      .sort((a, b) => compare(a.name, b.name))
      .map(({ name, properties }) => ({
        key: name,
        sizeBytes: Number(properties.contentLength),
        modifiedMs: Number(properties.lastModified),
      }));
    return { objects, token: page.continuationToken || undefined };
  }

  async remove(attempt: Attempt, key: string): Promise<void> {
    try {
      await ifExists(this.#blob(attempt, key).delete());
    } catch (error) {
      if (!hasCode(error, 'DirectoryIsNotEmpty')) throw error;
    }
  }

  #blob(attempt: Attempt, key: string): BlockBlobClient {
    return this.#containerFor(attempt).getBlockBlobClient(key);
  }
}

/** The same attempt, which keeps its last response. */
function watching(attempt: Attempt): Attempt & { answer?: HttpAnswer } {
  const watched: Attempt & { answer?: HttpAnswer } = {
    ...attempt,
    async send(request) {
      watched.answer = await attempt.send(request);
      return watched.answer;
    },
  };
  return watched;
}

async function ifExists<T>(request: Promise<T>): Promise<T | undefined> {
  try {
    return await request;
  } catch (error) {
    if (hasCode(error, 'BlobNotFound', 'PathNotFound')) return undefined;
    throw error;
  }
}

function hasCode(error: unknown, ...codes: readonly string[]): boolean {
  return hasStatus(error, 404, 409, 412) && codes.includes(error.code);
}

function isDirectory({ metadata }: { readonly metadata?: BlobItem['metadata'] }): boolean {
  return metadata?.hdi_isfolder === 'true';
}

function compareWithSlashFirst(a: string, b: string): number {
  return compareObjectKeys(a.replaceAll('/', '\0'), b.replaceAll('/', '\0'));
}

function base64Of(bytes: Uint8Array | undefined): string | undefined {
  return bytes && Buffer.from(bytes).toString('base64');
}

function foreignResponse(): Error {
  return new Error('the response is not from Azure storage. Check adls.connection-string');
}
