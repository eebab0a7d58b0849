/** Interprets a search text, for the search on the server and for highlighting in the browser. */

/** Bytes in hex, or a word. A word continues through quotes and after a colon, as in `"status": "on hold"`. */
const TERM = /[\da-f]{2}(?: [\da-f]{2})+(?!\S)|(?:"(?:[^"\\]|\\.)*"|“[^”]*”|:\s*|\S)+/gi;
/** Phones type the curly quotes. */
const QUOTED = /^(?:"([^"]+)"|“([^”]+)”)$/;
const PUNCTUATION = /[{}[\],:]/;
/** Not `\s`, which also matches a byte within some UTF-8 characters. */
const SPACE = '[ \\t\\r\\n]';

/** A record matches if it has all terms. Pages mark a truncated text with an ellipsis, which is ignored. */
export function searchTerms(text: string): string[] {
  const terms = (text.match(TERM) ?? []).map((term) => term.replace(QUOTED, '$1$2'));
  return terms.map((term) => term.trim().replace(/^…(?=.)|(?<=.)…$/g, '')).filter((term) => term !== '');
}

/** A regular expression for a term, as it is or as a JSON string can spell it. `letterPattern` matches in any case. */
export function termPattern(term: string, letterPattern: (letter: string) => string): string {
  const inJson = spelled(term, (letter) => {
    // If a backslash could also stand for itself here, a run of them would take exponential time.
    const forms = [...(letter === '\\' ? [] : [letterPattern(letter)]), ...escapesOf(letter)];
    return `(?:${forms.join('|')})`;
  });
  return term.includes('\\') ? `${spelled(term, letterPattern)}|${inJson}` : inJson;
}

/** Python escapes all that is not ASCII, PHP the slash, and Go and .NET some punctuation. None escapes these letters. */
function escapesOf(letter: string): string[] {
  if (/[a-z\d]/i.test(letter)) return [];
  const unicode = (form: string): string =>
    form.replace(/./gs, (unit) => {
      const hex = unit.charCodeAt(0).toString(16).padStart(4, '0');
      return `\\\\u${hex.replace(/[a-f]/g, (digit) => `[${digit}${digit.toUpperCase()}]`)}`;
    });
  const cases = new Set([letter, letter.toLowerCase(), letter.toUpperCase()]);
  return [...[...cases].map(unicode), ...(/["/\\]/.test(letter) ? [`\\\\[\\${letter}]`] : [])];
}

/** Spaces around JSON punctuation are optional, because pages indent JSON. */
function spelled(term: string, letterPattern: (letter: string) => string): string {
  const letters = [...term.matchAll(/([ \t\r\n]*)([^ \t\r\n])/gu)];
  return letters
    .map(([, spaces, letter = ''], i) => {
      if (i === 0) return letterPattern(letter);
      const gap = PUNCTUATION.test(letters[i - 1]![2] + letter) ? `${SPACE}*` : spaces && `${SPACE}+`;
      return gap + letterPattern(letter);
    })
    .join('');
}
