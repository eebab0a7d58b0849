import { parseJaasConfig } from '../../../kafka-protocol/sasl/jaas-config.ts';

const MODULE = 'PlainLoginModule';
const PREFIX = 'user_';

/** Parses the `user_NAME="PASSWORD"` options of PlainLoginModule. Errors never include a password. */
export function parsePlainUsers(text: string): ReadonlyMap<string, string> {
  const { module, options } = parseJaasConfig(text);
  if (module !== MODULE) throw new Error(`The login module must be ${MODULE}, not ${module}`);
  const users = [...options]
    .filter(([name]) => name.startsWith(PREFIX))
    .map(([name, password]) => [name.slice(PREFIX.length), password] as const);
  if (users.length === 0) throw new Error(`It has no ${PREFIX}NAME="PASSWORD"`);
  const empty = users.find(([name, password]) => name === '' || password === '');
  if (empty !== undefined) throw new Error(`A user has no ${empty[0] === '' ? 'name' : 'password'}`);
  return new Map(users);
}
