/** The security settings that a Kafka container has in the options of its JVM. */
import { BrokerConfigError } from '../broker-property.ts';
import { nameInFile } from '../listener-properties.ts';
import { type ContainerFacts, readNamedFile } from './container-facts.ts';

const VARIABLES = ['KAFKA_OPTS', 'EXTRA_ARGS', 'JAVA_TOOL_OPTIONS', 'JDK_JAVA_OPTIONS'];
const JAAS_FILE = /-Djava\.security\.auth\.login\.config==?["']?(?:file:)?([^\s"']+)/;
/** These restrict algorithms, choose key stores or check for revoked certificates. */
const SECURITY_OPTION =
  /-D(java\.security\.properties|(jdk\.tls|javax\.net\.ssl|com\.sun\.(net\.ssl|security))\.[\w.]+)/;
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

/** Gives these listeners the PLAIN users of the JAAS file, unless they have their own. Returns whether there is a file. */
export function applyJaasFile(
  values: Map<string, string>,
  listeners: readonly string[],
  facts: ContainerFacts,
): boolean {
  const variable = VARIABLES.find((each) => JAAS_FILE.test(facts.environment[each] ?? ''));
  if (variable === undefined || listeners.length === 0) return false;
  const path = JAAS_FILE.exec(facts.environment[variable]!)![1]!;
  const modules = plainModulesOf(readNamedFile(facts, variable, path));
  for (const listener of listeners) {
    const name = nameInFile('sasl.jaas.config', { listener, mechanism: 'PLAIN' });
    const own = `${listener.toLowerCase()}.KafkaServer`;
    const module = modules.get(modules.has(own) ? own : 'KafkaServer');
    if (module !== undefined && !values.has(name)) values.set(name, module);
  }
  return true;
}

/** Every section of a JAAS file, with its PlainLoginModule in the syntax of `sasl.jaas.config` if it has one. */
function plainModulesOf(text: string): Map<string, string | undefined> {
  const modules = new Map<string, string | undefined>();
  let section = '';
  let words: string[] = [];
  for (const [token] of text.matchAll(TOKEN)) {
    if (/^\/[/*]/.test(token)) continue;
    if (token === '{') {
      section = words.at(-1) ?? '';
      modules.set(section, undefined);
    }
    if (token === ';' && words[0]?.endsWith('.PlainLoginModule')) modules.set(section, `${words.join(' ')};`);
    words = '{};'.includes(token) ? [] : [...words, token];
  }
  return modules;
}
