const DAY_MS = 86_400_000;
const KNOWN_WORD =
  /^((jan|feb|mar|apr|may|jun|jul|aug|sep|oct|nov|dec|mon|tue|wed|thu|fri|sat|sun)[a-z]*|[ap]m|t|z|utc?|gmt|[ecmp][sd]t)$/i;
/** Date.parse takes 2001 for a missing year, and a zone can move that into the next. */
const GUESSED_UNTIL_MS = Date.UTC(2002, 0, 2);

/** Reads a date as `Date.parse` does. Undefined where that would guess, or would name another day than the text. */
export function parseWrittenDate(given: string): number | undefined {
  const timeMs = Date.parse(given);
  const text = given.replace(/\(.*\)/, '');
  const hasYear = /(?<!\d)(19|[2-9]\d)\d\d(?!\d)/.test(text) || (/\d\D+\d/.test(text) && timeMs > GUESSED_UNTIL_MS);
  // It skips unknown words, so "Dez 5 2030" would be in May.
  const isEnglish = (text.match(/\p{L}+/gu) ?? []).every((word) => KNOWN_WORD.test(word));
  // People who write dots put the day first, and it puts the month first.
  const [, first, second] = /(?<![\d.])(\d\d?)\. ?(\d\d?)\. ?\d/.exec(text) ?? [];
  const isAmbiguous = Number(second) <= 12 && Number(first) !== Number(second);
  return Number.isNaN(timeMs) || !hasYear || !isEnglish || isAmbiguous || exceedsMonth(text) ? undefined : timeMs;
}

/** Date.parse reads 30 February as a day in March. The day is the number that moves the result by days. */
function exceedsMonth(text: string): boolean {
  return [...text.matchAll(/(?<!\d)(29|30|31)(?!\d)/g)].some(({ 0: digits, index }) => {
    const day = Number(digits);
    const middle = new Date(`${text.slice(0, index)}15${text.slice(index + 2)}`);
    const isDay = Math.round((Date.parse(text) - middle.getTime()) / DAY_MS) === day - 15;
    return isDay && new Date(middle.setUTCDate(day)).getUTCDate() !== day;
  });
}
