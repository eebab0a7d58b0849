/** Reads all that a registry has, with the routes that every implementation of the API serves. */

import pMap from 'p-map';
import type { RegistryClient, SettingsJson, SourceContent, VersionJson } from '../../admin-api/registry-client.ts';
import { registryPath } from '../../admin-api/registry-client.ts';
import { RegistryError } from '../../admin-api/registry-error.ts';
import { unsupportedSettings } from '../../admin-api/unsupported-settings.ts';

const CALLS_MAX = 8;

export async function readRegistry(
  registry: RegistryClient,
  report: (done: number, total: number) => void,
): Promise<SourceContent> {
  /** Some registries lack the routes of modes and contexts. */
  const optional = <Result>(path: string): Promise<Result | undefined> =>
    registry.call<Result>('GET', path).catch((error: unknown) => {
      if (error instanceof RegistryError && [404, 405].includes(error.status)) return undefined;
      throw error;
    });

  const unsupported = new Map<string, string[]>();

  async function settingsOf(subject: string): Promise<SettingsJson[]> {
    const suffix = subject === '' ? '' : registryPath`/${subject}?defaultToGlobal=false`;
    const config = await optional<{ compatibilityLevel?: string; normalize?: boolean }>(`/config${suffix}`);
    unsupported.set(subject, unsupportedSettings(config ?? {}));
    const { mode } = (await optional<{ mode?: string }>(`/mode${suffix}`)) ?? {};
    const { compatibilityLevel: compatibility, normalize } = config ?? {};
    return (compatibility ?? normalize ?? mode) === undefined ? [] : [{ subject, compatibility, normalize, mode }];
  }

  const subjects = await registry.call<string[]>('GET', '/subjects?deleted=true');
  const contexts = ((await optional<string[]>('/contexts')) ?? []).filter((name) => name !== '.');
  if (contexts.length > 0) throw contextsRefused(contexts);
  const versions: VersionJson[] = [];
  const settings = await settingsOf('');
  let done = 0;
  const read = async (subject: string): Promise<void> => {
    const path = registryPath`/subjects/${subject}/versions`;
    const all = (await registry.find<number[]>(`${path}?deleted=true`)) ?? [];
    const live = new Set(await registry.find<number[]>(path));
    for (const version of all) {
      const found = await registry.call<VersionJson>('GET', `${path}/${version}?deleted=true`);
      versions.push({ ...found, deleted: !live.has(version) || undefined });
    }
    settings.push(...(await settingsOf(subject)));
    report(++done, subjects.length);
  };
  await pMap(subjects, read, { concurrency: CALLS_MAX });
  const bySubject = (one: { subject: string }, other: { subject: string }): number =>
    Number(one.subject > other.subject) - Number(one.subject < other.subject);
  return { versions: versions.sort(bySubject), settings: settings.sort(bySubject), unsupported };
}

export function contextsRefused(names: readonly string[]): Error {
  return new Error(
    `The source has the contexts ${names.join(', ')}, each with ids of its own. Flotilla's registry has one context`,
  );
}
