/** The users, ACLs and quotas in the cluster metadata. */
import type { ByteReader } from '../../../kafka-protocol/byte-reader.ts';
import type { ByteWriter } from '../../../kafka-protocol/byte-writer.ts';
import { forEachInSteps, type Steps } from '../../../std/steps.ts';
import { type Acl, aclKey, readAcl, skipAcl, writeAcl } from '../../security/acl.ts';
import { type ClientQuota, quotaKey, readQuota, skipQuota, writeQuota } from '../../security/client-quota.ts';
import {
  credentialKey,
  readCredential,
  type ScramCredential,
  skipCredential,
  writeCredential,
} from '../../security/scram-credential.ts';
import { MapCodec } from './map-codec.ts';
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

const CREDENTIALS = new MapCodec<ScramCredential>({
  keyOf: credentialKey,
  write: writeCredential,
  read: readCredential,
  skip: skipCredential,
});
const ACLS = new MapCodec({ keyOf: aclKey, write: writeAcl, read: readAcl, skip: skipAcl });
const QUOTAS = new MapCodec<ClientQuota>({
  keyOf: ({ entity }) => quotaKey(entity),
  write: writeQuota,
  read: readQuota,
  skip: skipQuota,
});

export function writeSecurity(writer: ByteWriter, { secret, credentials, acls, quotas }: SecurityState): void {
  writer.compactString(secret ?? '');
  CREDENTIALS.write(writer, credentials);
  ACLS.write(writer, acls);
  QUOTAS.write(writer, quotas);
}

/** Does the work of {@link writeSecurity} in advance. */
export function* encodeSecurity({ credentials, acls, quotas }: SecurityState): Steps {
  yield* CREDENTIALS.encode(credentials);
  yield* ACLS.encode(acls);
  yield* QUOTAS.encode(quotas);
}

/** Large maps are deferred: see {@link loadSecurity}. */
export function readSecurity(reader: ByteReader): SecurityState {
  const secret = reader.compactString();
  return {
    secret: secret === '' ? undefined : secret,
    credentials: CREDENTIALS.read(reader),
    acls: ACLS.read(reader),
    quotas: QUOTAS.read(reader),
  };
}

export function isSecurityLoaded({ credentials, acls, quotas }: SecurityState): boolean {
  return credentials.isLoaded && acls.isLoaded && quotas.isLoaded;
}

export function* loadSecurity({ credentials, acls, quotas }: SecurityState): Steps {
  for (const map of [quotas, credentials, acls]) yield* map.load();
}

/** The target cluster's entries override the backup's. */
export function restoredSecurity(own: SecurityState, captured: SecurityState): SecurityState {
  return {
    secret: own.secret ?? captured.secret,
    credentials: overridden(captured.credentials, own.credentials),
    acls: overridden(captured.acls, own.acls),
    quotas: overridden(captured.quotas, own.quotas),
  };
}

function overridden<Value>(
  captured: PersistentMap<string, Value>,
  own: PersistentMap<string, Value>,
): PersistentMap<string, Value> {
  function* merge(): Steps<PersistentMap<string, Value>> {
    yield* captured.load();
    const draft = captured.draft();
    yield* forEachInSteps(own, ([key, value]) => draft.set(key, value));
    return draft.finish();
  }
  return own.size === 0 ? captured : PersistentMap.deferred(merge());
}

/** Users whose credentials in {@link restoredSecurity} are not those of the backup. */
export function ownUsers(own: SecurityState, captured: SecurityState): string[] {
  const differing = [...own.credentials].filter(
    ([key, { storedKey }]) => captured.credentials.get(key)?.storedKey !== storedKey,
  );
  return [...new Set(differing.map(([, { user }]) => user))].sort();
}
