import { vi } from 'vitest';

/** Takes all that AWS's SDK and proxy agents read out of the process's environment, and sets `variables`. `vi.unstubAllEnvs()` undoes it. */
export function bareEnvironment(home: string, variables: Readonly<Record<string, string>> = {}): void {
  for (const name of Object.keys(process.env)) if (/^AWS_|_PROXY$/i.test(name)) vi.stubEnv(name, undefined);
  for (const [name, value] of Object.entries({ HOME: home, AWS_EC2_METADATA_DISABLED: 'true', ...variables })) {
    vi.stubEnv(name, value);
  }
}
