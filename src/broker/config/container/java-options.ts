/** The security settings that a Kafka container has in the options of its JVM. */
import { BrokerConfigError } from '../broker-property.ts';
import { nameInFile } from '../listener-properties.ts';
import { type ContainerFacts, readNamedFile } from './container-facts.ts';

const VARIABLES = [
  'KAFKA_OPTS',
  'KAFKA_HEAP_OPTS',
  'KAFKA_JVM_PERFORMANCE_OPTS',
  'EXTRA_ARGS',
  'JAVA_TOOL_OPTIONS',
  'JDK_JAVA_OPTIONS',
];
const JAAS_FILE = /-Djava\.security\.auth\.login\.config==?["']?(?:file:)?([^\s"']+)/;
/** These restrict algorithms, choose key stores or check for revoked certificates. */
const SECURITY_OPTION =
  /-D(java\.security\.properties|(jdk\.tls|javax\.net\.ssl|com\.sun\.(net\.ssl|security))\.[\w.]+)/;
/** One with quotes is left out, because the variables differ in what those mean. */
const SYSTEM_PROPERTY = /(?<!\S)-D([^\s=]+)=([^\s"']+)(?!\S)/g;
const SCRAM_USERS = 'KAFKA_SASL_BOOTSTRAP_CREDENTIALS creates the first SCRAM users';
const TOKEN = /"(?:[^"\\]|\\.)*"|'(?:[^'\\]|\\.)*'|\/\/.*|\/\*[\s\S]*?\*\/|[{};=]|(?:(?!\/[/*])[^\s{};="'])+/g;

export function rejectTlsOptions({ environment }: ContainerFacts): void {
  for (const variable of VARIABLES) {
    const option = SECURITY_OPTION.exec(environment[variable] ?? '')?.[1];
    if (option === undefined) continue;
    throw new BrokerConfigError(
      `${variable} sets ${option}, which is not supported, and ignoring it could weaken TLS. Allowed: the properties ssl.*; or remove the option`,
    );
  }
}

export function namesJaasFile(options: string): boolean {
  return JAAS_FILE.test(options);
}

/** Gives these listeners the PLAIN users of the JAAS file, unless they have their own. Returns what it could not use. */
export function applyJaasFile(
  values: Map<string, string>,
  listeners: readonly string[],
  facts: ContainerFacts,
): string[] {
  const variable = VARIABLES.find((each) => namesJaasFile(facts.environment[each] ?? ''));
  if (variable === undefined || listeners.length === 0) return [];
  const options = facts.environment[variable]!;
  const path = JAAS_FILE.exec(options)![1]!;
  const sections = sectionsOf(readNamedFile(facts, variable, path));
  const unused = new Set<string>();
  if (variable === 'KAFKA_OPTS') {
    values.delete('opts');
    if (/\s/.test(options.trim())) unused.add('KAFKA_OPTS (except for its JAAS file)');
  }
  for (const listener of listeners) {
    const name = nameInFile('sasl.jaas.config', { listener, mechanism: 'PLAIN' });
    const own = `${listener.toLowerCase()}.KafkaServer`;
    for (const words of sections.get(own) ?? sections.get('KafkaServer') ?? []) {
      const module = words[0]!.split('.').at(-1);
      if (module === 'ScramLoginModule') unused.add(`${module} in ${path} (${SCRAM_USERS})`);
      else if (module !== 'PlainLoginModule') unused.add(`${module} in ${path}`);
      else if (!values.has(name)) values.set(name, expanded(`${words.join(' ')};`, facts));
    }
  }
  return [...unused];
}

/** Java replaces `${name}` in a JAAS file with the system property. */
function expanded(text: string, { environment }: ContainerFacts): string {
  const options = VARIABLES.map((variable) => environment[variable] ?? '').join(' ');
  const properties = new Map(Array.from(options.matchAll(SYSTEM_PROPERTY), ([, name, value]) => [name, value]));
  return text.replace(
    /\$\{([^}]*)\}/g,
    (whole, name: string) => properties.get(name)?.replaceAll('\\', '\\\\') ?? whole,
  );
}

/** Every section of a JAAS file, with the words of each of its login modules. */
function sectionsOf(text: string): Map<string, string[][]> {
  const sections = new Map<string, string[][]>();
  let modules: string[][] = [];
  let words: string[] = [];
  for (const [token] of text.matchAll(TOKEN)) {
    if (/^\/[/*]/.test(token)) continue;
    if (token === '{') {
      modules = [];
      sections.set(words.at(-1) ?? '', modules);
    }
    if (token === ';' && words.length > 0) modules.push(words);
    words = '{};'.includes(token) ? [] : [...words, token];
  }
  return sections;
}
