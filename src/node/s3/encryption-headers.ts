/** Server-side encryption, with the settings of Iceberg's clients. */
import { createHash } from 'node:crypto';
import { ObjectStoreError } from '../../std/object-store.ts';

export interface EncryptionSettings {
  readonly 's3.sse.type'?: string | undefined;
  readonly 's3.sse.key'?: string | undefined;
}

export interface EncryptionHeaders {
  /** For the request that creates an object or starts a multipart upload. */
  readonly creating: Readonly<Record<string, string>>;
  /** For each request that writes or reads its content. */
  readonly accessing: Readonly<Record<string, string>>;
}

const SSE = 'x-amz-server-side-encryption';
const CUSTOMER_KEY_BYTES = 32;

export function encryptionHeaders(settings: EncryptionSettings): EncryptionHeaders {
  const type = settings['s3.sse.type']?.toLowerCase() || 'none';
  const key = settings['s3.sse.key'];
  if (type === 'kms' || type === 'dsse-kms') {
    const algorithm = type === 'kms' ? 'aws:kms' : 'aws:kms:dsse';
    return { creating: { [SSE]: algorithm, ...(key && { [`${SSE}-aws-kms-key-id`]: key }) }, accessing: {} };
  }
  if (type === 'custom') return { creating: {}, accessing: customerKeyHeaders(key ?? '') };
  if (type !== 'none' && type !== 's3') refuse(`s3.sse.type is ${type}. Allowed: none, s3, kms, dsse-kms, custom`);
  if (key) refuse('s3.sse.key would not be used: set s3.sse.type to kms, dsse-kms or custom');
  return { creating: type === 's3' ? { [SSE]: 'AES256' } : {}, accessing: {} };
}

function customerKeyHeaders(key: string): Record<string, string> {
  const bytes = Buffer.from(key, 'base64');
  if (bytes.length !== CUSTOMER_KEY_BYTES) refuse('With s3.sse.type=custom, s3.sse.key must be 32 bytes in base64');
  return {
    [`${SSE}-customer-algorithm`]: 'AES256',
    [`${SSE}-customer-key`]: bytes.toString('base64'),
    [`${SSE}-customer-key-md5`]: createHash('md5').update(bytes).digest('base64'),
  };
}

function refuse(message: string): never {
  throw new ObjectStoreError('refused', message);
}
