/** Sets the cluster's secret and bootstrap users, once. */
import {
  credentialKey,
  readCredential,
  type ScramCredential,
  writeCredential,
} from '../../security/scram-credential.ts';
import { readList, writeList } from '../metadata/list-codec.ts';
import { DONE } from './applied.ts';
import type { ChangeDefinition, CommandDefinition } from './change-definition.ts';

export interface FoundSecurity {
  readonly kind: 'foundSecurity';
  /** Hex. */
  readonly secret: string;
  readonly credentials: readonly ScramCredential[];
}

export const foundSecurity: CommandDefinition<FoundSecurity> & ChangeDefinition<FoundSecurity, null> = {
  kind: 'foundSecurity',
  code: 21,
  write(writer, { secret, credentials }) {
    writer.compactString(secret);
    writeList(writer, credentials, (credential) => writeCredential(writer, credential));
  },
  read: (reader) => ({
    secret: reader.compactString(),
    credentials: readList(reader, () => readCredential(reader)),
  }),
  plan({ state }, change) {
    const isDue = state.security.secret === undefined;
    return { command: isDue ? change : undefined, finish: () => null };
  },
  apply(state, { secret, credentials: first }) {
    if (state.security.secret !== undefined) return { state, result: DONE };
    // Existing users keep their credentials.
    const { credentials } = state.security;
    const missing = first.filter((credential) => !credentials.has(credentialKey(credential)));
    const security = {
      ...state.security,
      secret,
      credentials: credentials.withChanges(missing.map((credential) => [credentialKey(credential), credential])),
    };
    return { state: state.with({ security }), result: DONE };
  },
};
