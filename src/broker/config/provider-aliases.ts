/** Kafka lets a configuration name its config providers freely, in `config.providers.ALIAS.class`. */
import { BrokerConfigError, definitionOf } from './broker-property.ts';

const DECLARATION = /^config\.providers\.([^.]+)\.class$/;
const PROVIDERS: ReadonlyMap<string, string> = new Map([
  ['FileConfigProvider', 'file'],
  ['DirectoryConfigProvider', 'directory'],
  ['EnvVarConfigProvider', 'env'],
]);

/** Gives each reference the provider's name in `references.ts`, and drops the declarations. */
export function withoutAliases(values: ReadonlyMap<string, string>): Map<string, string> {
  const classes = new Map<string, string>();
  const others = new Map<string, string>();
  for (const [name, value] of values) {
    const alias = DECLARATION.exec(name)?.[1];
    if (alias !== undefined) classes.set(alias, value.trim());
    else if (name !== 'config.providers') others.set(name, value);
  }
  for (const [name, value] of others) {
    const renamed = value.replace(/(?<=\$\{)[^:}]+(?=:)/g, (alias) => providerOf(alias, classes.get(alias), name));
    others.set(name, renamed);
  }
  return others;
}

function providerOf(alias: string, className: string | undefined, property: string): string {
  if (className === undefined) return alias;
  const provider = PROVIDERS.get(className.split('.').at(-1)!);
  if (provider !== undefined) return provider;
  if (definitionOf(property) === undefined || [...PROVIDERS.values()].includes(alias)) return alias;
  throw new BrokerConfigError(
    `Property ${property} refers to the config provider ${alias}, but its class ${className} is not supported. Allowed: ${[...PROVIDERS.keys()].join(', ')}`,
  );
}
