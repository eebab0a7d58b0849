import { expect, it } from 'vitest';
import { fieldName } from './field-name.ts';

it.each([
  ['target.timeMs', 'Time'],
  ['rateLimit.max', 'Jobs that may start'],
  ['headers.0.name', 'headers 1 name'],
  ['retentionMs', 'retention'],
  ['partition', 'partition'],
])('calls %s "%s"', (path, name) => expect(fieldName(path)).toBe(name));
