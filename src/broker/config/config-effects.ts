/** What follows from configs that are set: the feature level that they need, and those that have no effect. */
import type { ConfigDefinition } from './config-definition.ts';

type Definitions = Readonly<Record<string, ConfigDefinition<unknown>>>;
/** Their values have been checked. Unknown names were set by another version. */
type Configs = Iterable<readonly [name: string, value: string]>;

/** "NAME=VALUE has no effect. WHY" for each that has none. */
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
    const level = definition?.levelOf?.(definition.parse(value)) ?? 1;
    if (featureLevel >= level) continue;
    return `Config ${name} needs feature level ${level} to be "${value}", the cluster is at ${featureLevel}: flotilla cluster raise`;
  }
  return undefined;
}
