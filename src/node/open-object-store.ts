/** Opens an object store by URL, with Iceberg's names for settings. */
import { type ObjectStore, ObjectStoreError } from '../std/object-store.ts';
import { unservedStore } from '../std/unserved-store.ts';
import { FolderObjectStore } from './disk/folder-object-store.ts';
import { type EncryptionSettings, encryptionHeaders } from './s3/encryption-headers.ts';
import { type AwsSettings, type AwsSurroundings, findAwsAccess } from './s3/find-aws-access.ts';
import { S3ObjectStore } from './s3/s3-object-store.ts';

/** The supported Iceberg FileIO properties. Others that a catalog sends are ignored. */
export interface ObjectStoreSettings extends AwsSettings, EncryptionSettings {
  /** `true` puts the bucket in the path instead of the host name. It is the default with a custom endpoint. */
  readonly 's3.path-style-access'?: string | undefined;
}

export interface OpenedObjectStore {
  readonly store: ObjectStore;
  /** Empty, or ending with a slash. */
  readonly prefix: string;
}

/** The surroundings of a real broker. */
export const THIS_MACHINE: AwsSurroundings = { environment: process.env, usesAwsSdk: true };
const ALLOWED = 's3://BUCKET, s3://BUCKET/PREFIX, file:///FOLDER or an absolute path';

export async function openObjectStore(
  address: string,
  settings: ObjectStoreSettings,
  surroundings: AwsSurroundings,
  folderOptions: { readonly isShared?: boolean } = {},
): Promise<OpenedObjectStore> {
  const folder = /^(?:file:\/\/)?(\/.*)$/.exec(address)?.[1];
  // Not URL-decoded, because table readers do not decode locations either.
  if (folder !== undefined) return { store: await FolderObjectStore.open(folder, folderOptions), prefix: '' };
  const [, bucket, rest = ''] = /^s3:\/\/([^/]+)(?:\/(.*))?$/.exec(address) ?? [];
  if (bucket === undefined) {
    const problem = unservedStore(address) ?? 'Not an object store URL';
    throw new ObjectStoreError('refused', `${problem}: ${address}. Allowed: ${ALLOWED}`);
  }
  const prefix = rest.replace(/\/+$/, '');
  const { region, ...access } = await findAwsAccess(settings, surroundings);
  if (!region && access.endpoint === undefined) {
    throw new ObjectStoreError('refused', 's3.region is missing: the region of the bucket, for example eu-central-1');
  }
  const pathStyle = toBoolean(settings['s3.path-style-access'], 's3.path-style-access');
  const encryption = encryptionHeaders(settings);
  const store = new S3ObjectStore({ ...access, bucket, region: region || 'us-east-1', pathStyle, encryption });
  return { store, prefix: prefix === '' ? '' : `${prefix}/` };
}

function toBoolean(value: string | undefined, name: string): boolean | undefined {
  if (value === undefined || value === '') return undefined;
  if (value === 'true' || value === 'false') return value === 'true';
  throw new ObjectStoreError('refused', `${name} is ${JSON.stringify(value)}. Allowed: true, false`);
}
