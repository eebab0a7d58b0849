import { homedir } from 'node:os';

/** A container's user may have no home. Container engines then use the root folder too. */
export function homeDirectory(): string {
  try {
    return homedir();
  } catch {
    return '/';
  }
}
