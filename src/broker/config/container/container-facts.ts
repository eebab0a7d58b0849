import { BrokerConfigError } from '../broker-property.ts';
import type { ReferencedValues } from '../references.ts';
import type { Mount } from './mounts.ts';

/** What a broker can see of its container. */
export interface ContainerFacts extends ReferencedValues {
  readonly hostname: string;
  readonly mounts: readonly Mount[];
  exists(path: string): boolean;
  isEmptyDirectory(path: string): boolean;
}

/** Reads a file that `variable` names. */
export function readNamedFile(facts: ContainerFacts, variable: string, path: string): string {
  try {
    return facts.readFile(path);
  } catch (error) {
    const cause = (error as NodeJS.ErrnoException).code ?? 'unknown cause';
    throw new BrokerConfigError(`${variable} names ${path}, which cannot be read: ${cause}`);
  }
}
