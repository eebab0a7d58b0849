import { shellWords, type Word } from '../std/command-text.ts';

/** Formats a shell command with one flag per line. */
export function shellCommand(words: readonly Word[]): string {
  return shellWords(words).reduce((line, word) => `${line}${word.startsWith('--') ? ' \\\n  ' : ' '}${word}`);
}
