/**
 * The value of `sasl.jaas.config`, as Java has it:
 *
 *     org.apache.kafka.common.security.plain.PlainLoginModule required username="alice" password="secret";
 */
export interface JaasConfig {
  /** Name of the login module without its package, such as `PlainLoginModule`. */
  readonly module: string;
  readonly options: ReadonlyMap<string, string>;
}

const TOKEN = /\s*(?:"((?:[^"\\]|\\.)*)"|'((?:[^'\\]|\\.)*)'|([^\s"'=;]+)|([=;]))/sy;
const FLAGS = ['required', 'requisite', 'sufficient', 'optional'];
const ESCAPES: Readonly<Record<string, string>> = { n: '\n', t: '\t', r: '\r', b: '\b', f: '\f' };

interface Token {
  /** A quoted token is always a word. */
  readonly kind: 'word' | '=' | ';';
  readonly text: string;
}

/** Errors never include a value, since it may be a secret. */
export function parseJaasConfig(text: string): JaasConfig {
  const tokens = tokensOf(text);
  const [module, flag, ...rest] = tokens;
  if (module === undefined || !/^[\w.$]+$/.test(module.text)) {
    throw new Error('It does not begin with the name of a login module');
  }
  if (flag === undefined || !FLAGS.includes(flag.text.toLowerCase())) {
    throw new Error('The login module must be followed by "required"');
  }
  if (rest.pop()?.kind !== ';') throw new Error('It must end with ";"');
  const options = new Map<string, string>();
  for (let at = 0; at < rest.length; at += 3) {
    const [name, sign, value] = rest.slice(at, at + 3);
    if (name?.kind !== 'word' || sign?.kind !== '=' || value?.kind !== 'word') {
      throw new Error(`Option ${at / 3 + 1} after "required" is not NAME="VALUE"`);
    }
    options.set(name.text, value.text);
  }
  return { module: module.text.slice(module.text.lastIndexOf('.') + 1), options };
}

function tokensOf(text: string): Token[] {
  const tokens: Token[] = [];
  const end = text.trimEnd().length;
  TOKEN.lastIndex = 0;
  while (TOKEN.lastIndex < end) {
    const match = TOKEN.exec(text);
    if (match === null) throw new Error('A quotation mark is not closed');
    const [, double, single, word, sign] = match;
    if (sign === '=' || sign === ';') tokens.push({ kind: sign, text: sign });
    else tokens.push({ kind: 'word', text: word ?? unescaped(double ?? single ?? '') });
  }
  return tokens;
}

function unescaped(text: string): string {
  return text.replace(/\\(.)/gs, (_, escaped: string) => ESCAPES[escaped] ?? escaped);
}
