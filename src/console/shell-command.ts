/** A command for a terminal, one flag a line. Clients choose the names in it, so each word is quoted as needed. */
export function shellCommand(words: readonly (string | number)[]): string {
  const quoted = words.map((word) => (/^[\w.,:=@/+-]+$/.test(`${word}`) ? `${word}` : quote(`${word}`)));
  return quoted.reduce((line, word) => `${line}${word.startsWith('--') ? ' \\\n  ' : ' '}${word}`);
}

function quote(word: string): string {
  return `'${word.replace(/\p{Cc}/gu, '?').replaceAll("'", "'\\''")}'`;
}
