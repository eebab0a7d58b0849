/** Creates, changes and deletes SCRAM credentials, atomically per user (Kafka: `ScramControlManager`). */

import { ErrorCode } from '../../../kafka-protocol/error-codes.ts';
import { countBy } from '../../../std/count-by.ts';
import { toHex } from '../../../std/hex.ts';
import { CLUSTER } from '../../security/rights.ts';
import {
  credentialKey,
  readCredential,
  type ScramCredential,
  userFlaw,
  writeCredential,
} from '../../security/scram-credential.ts';
import type { Outcome } from '../controller/change-outcomes.ts';
import { notAllowed, OK, refuse } from '../controller/change-outcomes.ts';
import { readList, writeList } from '../metadata/list-codec.ts';
import { CREDENTIALS } from '../metadata/metadata-limits.ts';
import { credentialBytes } from '../metadata/metadata-usage.ts';
import { DONE } from './applied.ts';
import type { ChangeDefinition, CommandDefinition } from './change-definition.ts';
import { MetadataRoom } from './metadata-room.ts';
import type { PlanContext } from './plan.ts';

const CREDENTIALS_MAX = CREDENTIALS.setBy;
const ID_BYTES = 8;

type CredentialName = Pick<ScramCredential, 'user' | 'mechanism'>;

interface Changes<Upsertion> {
  readonly deletions: readonly CredentialName[];
  readonly upsertions: readonly Upsertion[];
}

export type ScramCredentialChanges = Changes<Omit<ScramCredential, 'id'>>;

export interface AlterScramCredentials extends Changes<ScramCredential> {
  readonly kind: 'alterScramCredentials';
}

export interface AlterScramCredentialsChange extends ScramCredentialChanges {
  readonly kind: 'alterScramCredentials';
}

export interface UserOutcome extends Outcome {
  readonly user: string;
}

export const alterScramCredentials: CommandDefinition<AlterScramCredentials> &
  ChangeDefinition<AlterScramCredentialsChange, readonly UserOutcome[], AlterScramCredentials> = {
  kind: 'alterScramCredentials',
  code: 20,
  write(writer, { deletions, upsertions }) {
    writeList(writer, deletions, ({ user, mechanism }) => {
      writer.compactString(user);
      writer.int8(mechanism);
    });
    writeList(writer, upsertions, (credential) => writeCredential(writer, credential));
  },
  read: (reader) => ({
    deletions: readList(reader, () => ({ user: reader.compactString(), mechanism: reader.int8() })),
    upsertions: readList(reader, () => readCredential(reader)),
  }),
  plan(context, change) {
    const { deletions, upsertions } = change;
    const refusals = refusalsOf(context, change);
    const isAccepted = ({ user }: CredentialName): boolean => !refusals.has(user);
    const { credentials } = context.state.security;
    const command: AlterScramCredentials = {
      kind: 'alterScramCredentials',
      deletions: deletions.filter(isAccepted),
      upsertions: upsertions.filter(isAccepted).map((upsertion) => ({
        ...upsertion,
        id: credentials.get(credentialKey(upsertion))?.id ?? toHex(context.random.bytes(ID_BYTES)),
      })),
    };
    const users = new Set([...deletions, ...upsertions].map(({ user }) => user));
    const isEmpty = command.deletions.length + command.upsertions.length === 0;
    return {
      command: isEmpty ? undefined : command,
      finish: () => Array.from(users, (user) => ({ user, ...(refusals.get(user) ?? OK) })),
    };
  },
  apply(state, { deletions, upsertions }) {
    const credentials = state.security.credentials.withChanges(
      upsertions.map((credential) => [credentialKey(credential), credential]),
      deletions.map(credentialKey),
    );
    return { state: state.with({ security: { ...state.security, credentials } }), result: DONE };
  },
};

/** By user. */
function refusalsOf(
  { state, limits, onLimit, isRepeat, isAllowed }: PlanContext,
  { deletions, upsertions }: AlterScramCredentialsChange,
): ReadonlyMap<string, Outcome> {
  const refusal = isAllowed(CLUSTER.alter) ? undefined : notAllowed(CLUSTER.alter);
  if (refusal !== undefined) return new Map([...deletions, ...upsertions].map(({ user }) => [user, refusal]));
  const refusals = new Map<string, Outcome>();
  const { credentials } = state.security;
  const times = countBy([...deletions, ...upsertions], credentialKey);
  const room = new MetadataRoom({ state, limits, onLimit });
  const isFull = credentials.size + upsertions.length > CREDENTIALS_MAX;
  for (const item of [...deletions, ...upsertions]) {
    if (times.get(credentialKey(item))! > 1) refusals.set(item.user, TWICE);
  }
  for (const deletion of deletions) {
    if (isRepeat || refusals.has(deletion.user) || credentials.has(credentialKey(deletion))) continue;
    refusals.set(deletion.user, refuse(ErrorCode.RESOURCE_NOT_FOUND, 'There is no such user with this mechanism'));
  }
  for (const upsertion of upsertions) {
    if (refusals.has(upsertion.user)) continue;
    const flaw = userFlaw(upsertion);
    if (flaw !== undefined) refusals.set(upsertion.user, refuse(ErrorCode.UNACCEPTABLE_CREDENTIAL, flaw));
    else if (!credentials.has(credentialKey(upsertion))) {
      if (isFull) onLimit?.(CREDENTIALS);
      const excess = isFull ? TOO_MANY : room.takeBytes(credentialBytes(upsertion));
      if (excess !== undefined) refusals.set(upsertion.user, excess);
    }
  }
  return refusals;
}

const TWICE = refuse(ErrorCode.DUPLICATE_RESOURCE, 'The same user and mechanism are in the request more than once');
const TOO_MANY = refuse(ErrorCode.POLICY_VIOLATION, `A cluster has at most ${CREDENTIALS_MAX} users`);
