/** An error for a page: a broker's own words where it has some, else its code as words. */
export function sentenceOf({ message }: Error): string {
  const [, subject, code, words] = /^(.*?): ([A-Z]+(?:_[A-Z]+)+)(?: \((.*)\))?$/s.exec(message) ?? [];
  if (code === undefined) return message;
  if (code.endsWith('_AUTHORIZATION_FAILED'))
    return `${subject}: your rights do not allow this${words ? ` (${words})` : ''}`;
  return words ?? `${subject}: ${code.toLowerCase().replaceAll('_', ' ')}`;
}
