/** Parses `sasl.bootstrap.credentials`, which has the syntax of `kafka-storage.sh format --add-scram`. */
import { SCRAM_MECHANISMS, type ScramMechanism } from '../../../kafka-protocol/sasl/scram-keys.ts';
import { userFlaw } from '../scram-credential.ts';
import { SCRAM_ITERATIONS_DEFAULT } from './scram-users.ts';

export interface BootstrapUser {
  readonly mechanism: ScramMechanism;
  readonly name: string;
  readonly password: string;
  readonly iterations: number;
}

const USER = /\s*([A-Z0-9-]+)=\[((?:"(?:[^"\\]|\\.)*"|[^\]"])*)\]\s*(?:,|$)/y;
const OPTION = /\s*(\w+)=(?:"((?:[^"\\]|\\.)*)"|([^,"]*))\s*(?:,|$)/y;

/** Errors never include a password. */
export function parseBootstrapUsers(text: string): readonly BootstrapUser[] {
  const users = [...matches(USER, text)].map(([, name, options]) => {
    const mechanism = SCRAM_MECHANISMS.find((each) => each.name === name);
    if (mechanism === undefined) throw new Error(`${name} is not a SCRAM mechanism`);
    return userOf(mechanism, options!);
  });
  if (users.length === 0) throw new Error('It has no user');
  return users;
}

function userOf(mechanism: ScramMechanism, text: string): BootstrapUser {
  const options = new Map(
    [...matches(OPTION, text)].map(([, name, quoted, plain]) => [
      name!,
      quoted === undefined ? plain! : quoted.replace(/\\(.)/g, '$1'),
    ]),
  );
  const stray = [...options.keys()].find((name) => !['name', 'password', 'iterations'].includes(name));
  if (stray !== undefined) throw new Error(`Unknown user option ${stray}`);
  const name = options.get('name') ?? '';
  const password = options.get('password') ?? '';
  const iterations = Number(options.get('iterations') ?? SCRAM_ITERATIONS_DEFAULT);
  const flaw = userFlaw({ user: name, iterations });
  if (flaw !== undefined) throw new Error(flaw);
  if (password === '') throw new Error(`User ${name} has no password`);
  return { mechanism, name, password, iterations };
}

/** Yields consecutive matches. Throws on any text that does not match. */
function* matches(pattern: RegExp, text: string): Generator<RegExpExecArray> {
  const sticky = new RegExp(pattern);
  while (sticky.lastIndex < text.trimEnd().length) {
    const at = sticky.lastIndex;
    const match = sticky.exec(text);
    if (match === null) throw new Error(`Syntax error at character ${at + 1}`);
    yield match;
  }
}
