import type { ConfigDefinition } from './config-definition.ts';

type Definitions = Readonly<Record<string, ConfigDefinition<unknown>>>;
/** Validated configs. An unknown name was set by another version. */
type Configs = Iterable<readonly [name: string, value: string]>;

/** Returns a warning for each config that has no effect. */
export function withoutEffect(definitions: Definitions, configs: Configs): string[] {
  return [...configs].flatMap(([name, value]) => {
    const why = whyNoEffect(definitions[name], value);
    return why === undefined ? [] : [`${name}=${value} has no effect. ${why}`];
  });
}

export function whyNoEffect(definition: ConfigDefinition<unknown> | undefined, value: string): string | undefined {
  return definition?.whyNoEffect?.(definition.parse(value));
}

/** Why a cluster at `featureLevel` cannot store these configs; undefined if it can. */
export function levelRefusal(definitions: Definitions, configs: Configs, featureLevel: number): string | undefined {
  for (const [name, value] of configs) {
    const definition = definitions[name];
    const level = definition?.levelOf?.(definition.parse(value));
    if (level === undefined || featureLevel >= level) continue;
    return `Config ${name} needs feature level ${level} to be "${value}", but the cluster is at ${featureLevel}. Run flotilla cluster raise`;
  }
  return undefined;
}
