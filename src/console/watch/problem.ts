import type { Word } from '../../std/command-text.ts';

/** A problem as the pages show it. Names in the texts are enclosed in backticks. */
export interface Problem {
  /** Stable for as long as the problem lasts. */
  readonly key: string;
  /** `act`: needs action. `watch`: may recover by itself. `fine`: informational. */
  readonly level: 'act' | 'watch' | 'fine';
  readonly stopsWrites?: boolean;
  readonly group?: string;
  readonly title: string;
  readonly cause: string;
  readonly consequence: string;
  readonly remedy?: string;
  /** A read-only console hides buttons with `changes`. */
  readonly buttons: readonly { readonly text: string; readonly href: string; readonly changes?: boolean }[];
  /** Arguments of `flotilla`. */
  readonly command?: readonly Word[];
}

const LEVELS = ['act', 'watch', 'fine'];

export function byUrgency(some: Problem, other: Problem): number {
  return (
    LEVELS.indexOf(some.level) - LEVELS.indexOf(other.level) || Number(!some.stopsWrites) - Number(!other.stopsWrites)
  );
}
