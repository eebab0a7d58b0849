import type { Word } from '../../std/command-text.ts';

/** Something that is wrong, in sentences. Names stand between backticks. */
export interface Problem {
  /** Stays the same while it lasts. */
  readonly key: string;
  /** act: somebody has to. watch: it may recover by itself. fine: good to know. */
  readonly level: 'act' | 'watch' | 'fine';
  readonly stopsWrites?: boolean;
  readonly group?: string;
  readonly title: string;
  readonly cause: string;
  readonly consequence: string;
  readonly remedy?: string;
  /** `changes`: not for a read-only console. */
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
