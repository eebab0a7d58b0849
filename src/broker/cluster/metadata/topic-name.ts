/** Kafka's rules for topic names and ids. */
import type { Random } from '../../../std/environment.ts';

export const NAME_LENGTH_MAX = 249;

export function topicNameProblem(name: string): string | undefined {
  if (name.length === 0) return 'Topic name is illegal, it cannot be empty';
  if (name === '.' || name === '..') return `Topic name cannot be "${name}"`;
  if (name.length > NAME_LENGTH_MAX) {
    return `Topic name is illegal, it cannot be longer than ${NAME_LENGTH_MAX} characters`;
  }
  if (!/^[a-zA-Z0-9._-]+$/.test(name)) {
    return `Topic name "${name}" is illegal, it contains a character other than ASCII alphanumerics, '.', '_' and '-'`;
  }
  return undefined;
}

/** Topics must differ in this form, because metric names conflate '.' and '_'. Undefined if the name has neither. */
export function collisionForm(name: string): string | undefined {
  return /[._]/.test(name) ? name.replaceAll('.', '_') : undefined;
}

/** A random UUID in base64url. As in Kafka, it never starts with '-', which would look like a command-line option. */
export function newTopicId(random: Random): string {
  for (;;) {
    const bytes = Buffer.from(random.bytes(16));
    bytes[6] = ((bytes[6] as number) & 0x0f) | 0x40;
    bytes[8] = ((bytes[8] as number) & 0x3f) | 0x80;
    const text = bytes.toString('base64url');
    if (!text.startsWith('-')) return text;
  }
}
