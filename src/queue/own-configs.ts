import type { Config, ConfigChange } from '../client/configs.ts';

export function find<Each extends ConfigChange>(configs: readonly Each[], name: string): Each | undefined {
  return configs.find((config) => config.name === name);
}

/** A value that somebody has set for the group or topic stays. */
export function missingDefaults(
  configs: readonly Config[],
  defaults: Readonly<Record<string, string>>,
): ConfigChange[] {
  return Object.entries(defaults)
    .filter(([name]) => !['group', 'topic'].includes(find(configs, name)?.source ?? 'default'))
    .map(([name, value]) => ({ name, value }));
}
