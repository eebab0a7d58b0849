import { shellWords, type Word } from '../std/command-text.ts';

/** A command for a terminal, one flag a line. */
export function shellCommand(words: readonly Word[]): string {
  return shellWords(words).reduce((line, word) => `${line}${word.startsWith('--') ? ' \\\n  ' : ' '}${word}`);
}
