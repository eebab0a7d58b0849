import { type SpawnSyncOptions, spawnSync } from 'node:child_process';

const SHOWN_LINES = 40;

type Place = Pick<SpawnSyncOptions, 'cwd' | 'env'>;

export function isInstalled(program: string, place: Place = {}): boolean {
  return spawnSync('sh', ['-c', `command -v ${program}`], place).status === 0;
}

/** Those whose command PREFIX-LIBRARY exists. `npm run verify` reports the others, and fails. */
export function installedLibraries(prefix: string, libraries: readonly string[]): string[] {
  const installed = libraries.filter((library) => isInstalled(`${prefix}-${library}`));
  if (installed.length === 0) throw new Error(`None of these clients is installed: ${libraries.join(', ')}`);
  return installed;
}

/** Tries every program's shell command. Returns a report for each program that is still missing. */
export function installMissing(programs: Readonly<Record<string, string>>, place: Place): string[] {
  return Object.entries(programs).flatMap(([program, command]) => {
    if (isInstalled(program, place)) return [];
    console.log(`Installing ${program}: ${command}`);
    const options = { ...place, encoding: 'utf8', maxBuffer: 2 ** 28 } as const;
    const { status, signal, stdout } = spawnSync('sh', ['-c', `exec 2>&1\n${command}`], options);
    if (status === 0 && isInstalled(program, place)) return [];
    const last = stdout.trimEnd().split('\n').slice(-SHOWN_LINES).join('\n');
    return `${program} could not be installed, so it was not tested. Its installation ended with ${signal ?? `exit code ${status}`}:\n${last}`;
  });
}
