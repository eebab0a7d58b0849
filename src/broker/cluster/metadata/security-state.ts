/** The users, ACLs and quotas in the cluster metadata. */
import type { ByteReader } from '../../../kafka-protocol/byte-reader.ts';
import type { ByteWriter } from '../../../kafka-protocol/byte-writer.ts';
import { type Acl, aclKey, readAcl, writeAcl } from '../../security/acl.ts';
import { type ClientQuota, quotaKey, readQuota, writeQuota } from '../../security/client-quota.ts';
import {
  credentialKey,
  readCredential,
  type ScramCredential,
  writeCredential,
} from '../../security/scram-credential.ts';
import { readList, writeList } from './list-codec.ts';
import { PersistentMap } from './persistent-map.ts';

export interface SecurityState {
  /** Hex. Created once with the bootstrap users, so a deleted bootstrap user does not come back. */
  readonly secret: string | undefined;
  readonly credentials: PersistentMap<string, ScramCredential>;
  readonly acls: PersistentMap<string, Acl>;
  readonly quotas: PersistentMap<string, ClientQuota>;
}

export const NO_SECURITY: SecurityState = {
  secret: undefined,
  credentials: PersistentMap.empty(),
  acls: PersistentMap.empty(),
  quotas: PersistentMap.empty(),
};

export function writeSecurity(writer: ByteWriter, { secret, credentials, acls, quotas }: SecurityState): void {
  writer.compactString(secret ?? '');
  writeList(writer, sorted(credentials), (credential) => writeCredential(writer, credential));
  writeList(writer, sorted(acls), (acl) => writeAcl(writer, acl));
  writeList(writer, sorted(quotas), (quota) => writeQuota(writer, quota));
}

export function readSecurity(reader: ByteReader): SecurityState {
  const secret = reader.compactString();
  const credentials = readList(reader, () => readCredential(reader));
  const acls = readList(reader, () => readAcl(reader));
  const quotas = readList(reader, () => readQuota(reader));
  return {
    secret: secret === '' ? undefined : secret,
    credentials: PersistentMap.from(credentials.map((each) => [credentialKey(each), each])),
    acls: PersistentMap.from(acls.map((acl) => [aclKey(acl), acl])),
    quotas: PersistentMap.from(quotas.map((quota) => [quotaKey(quota.entity), quota])),
  };
}

/** The target cluster's entries override the backup's. */
export function restoredSecurity(own: SecurityState, captured: SecurityState): SecurityState {
  return {
    secret: own.secret ?? captured.secret,
    credentials: captured.credentials.withChanges(own.credentials),
    acls: captured.acls.withChanges(own.acls),
    quotas: captured.quotas.withChanges(own.quotas),
  };
}

/** Users whose credentials in {@link restoredSecurity} are not those of the backup. */
export function ownUsers(own: SecurityState, captured: SecurityState): string[] {
  const differing = [...own.credentials].filter(
    ([key, { storedKey }]) => captured.credentials.get(key)?.storedKey !== storedKey,
  );
  return [...new Set(differing.map(([, { user }]) => user))].sort();
}

/** Sorted by key, so that all brokers write the same bytes. */
function sorted<Value>(map: PersistentMap<string, Value>): Value[] {
  return [...map].sort(([one], [other]) => (one < other ? -1 : 1)).map(([, value]) => value);
}
