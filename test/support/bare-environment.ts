import { vi } from 'vitest';

/**
 * Unsets every environment variable that the AWS SDK and the proxy agents read, and sets `variables`.
 * `vi.unstubAllEnvs()` undoes it.
 */
export function bareEnvironment(home: string, variables: Readonly<Record<string, string>> = {}): void {
  for (const name of Object.keys(process.env)) if (/^AWS_|_PROXY$/i.test(name)) vi.stubEnv(name, undefined);
  for (const [name, value] of Object.entries({ HOME: home, AWS_EC2_METADATA_DISABLED: 'true', ...variables })) {
    vi.stubEnv(name, value);
  }
}
