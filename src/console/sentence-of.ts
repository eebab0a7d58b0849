/** Formats an error for a page: the broker's message if there is one, otherwise the error code in words. */
export function sentenceOf({ message }: Error): string {
  const [, subject, code, words] = /^(.*?): ([A-Z]+(?:_[A-Z]+)+)(?: \((.*)\))?$/s.exec(message) ?? [];
  if (code === undefined) return message;
  if (code.endsWith('_AUTHORIZATION_FAILED'))
    return `${subject}: you do not have permission${words ? ` (${words})` : ''}`;
  return words ?? `${subject}: ${code.toLowerCase().replaceAll('_', ' ')}`;
}
