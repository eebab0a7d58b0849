/** Interprets a search text, for the search on the server and for highlighting in the browser. */

/** Bytes in hex, or a word. A word continues through quotes and after a colon, as in `"status": "on hold"`. */
const TERM = /[\da-f]{2}(?: [\da-f]{2})+(?!\S)|(?:"(?:[^"\\]|\\.)*"|:\s*|\S)+/gi;
const PUNCTUATION = /[{}[\],:]/;
/** Not `\s`, which also matches a byte within some UTF-8 characters. */
const SPACE = '[ \\t\\r\\n]';

/** A record matches if it has all terms. Pages mark a truncated text with an ellipsis, which is ignored. */
export function searchTerms(text: string): string[] {
  const terms = (text.match(TERM) ?? []).map((term) => term.replace(/^"([^"]* [^"]*)"$/, '$1'));
  return terms.map((term) => term.trim().replace(/^…(?=.)|(?<=.)…$/g, '')).filter((term) => term !== '');
}

/** A regular expression for a term. Spaces around JSON punctuation are optional, because pages indent JSON. */
export function termPattern(term: string, letterPattern: (letter: string) => string): string {
  const letters = [...term.matchAll(/([ \t\r\n]*)([^ \t\r\n])/gu)];
  return letters
    .map(([, spaces, letter = ''], i) => {
      if (i === 0) return letterPattern(letter);
      const gap = PUNCTUATION.test(letters[i - 1]![2] + letter) ? `${SPACE}*` : spaces && `${SPACE}+`;
      return gap + letterPattern(letter);
    })
    .join('');
}
