/** The API calls that pages can make. Input is validated against its schema before `run` is called. */

import * as v from 'valibot';
import { UnknownOutcomeError } from '../../client/request-error.ts';
import type { Context } from '../context.ts';

export interface Action<Input, Output> {
  readonly input: v.GenericSchema<Input>;
  /** Changes are rejected by a read-only console. Otherwise they are logged and trigger a new poll. */
  readonly isChange: boolean;
  /** The message of a thrown error is shown on the page. */
  run(input: Input, context: Context): Output;
}

export function question<Input, Output>(
  input: v.GenericSchema<Input>,
  run: (input: Input, context: Context) => Output,
): Action<Input, Output> {
  return { input, isChange: false, run };
}

/** `run` returns a description of the change, for the page and the log. */
export function change<Input>(
  input: v.GenericSchema<Input>,
  run: (input: Input, context: Context) => Promise<string>,
): Action<Input, Promise<string>> {
  return { input, isChange: true, run };
}

/** A failure that has changed the cluster nevertheless, so it is logged too. */
export class PartialChange extends Error {}

/** A `catch` handler, so that a change with an unknown outcome is in the log too. */
export function logIfUnknown(error: Error): never {
  throw error instanceof UnknownOutcomeError ? new PartialChange(error.message) : error;
}

export const NAME = v.pipe(v.string(), v.nonEmpty('A name is required'), v.maxBytes(32_767));
const WHOLE = 'Enter a whole number, 0 or more';
export const OFFSET = v.pipe(v.number(WHOLE), v.safeInteger(WHOLE), v.minValue(0, WHOLE));
export const INDEX = v.pipe(OFFSET, v.maxValue(2 ** 31 - 1, 'Enter at most 2,147,483,647'));
export const PLACE = v.object({ topic: NAME, partition: INDEX, offset: OFFSET });
const SINCE_1970 = 'Enter a time from 1970 on';
export const TIME = v.pipe(v.number(SINCE_1970), v.safeInteger(SINCE_1970), v.minValue(0, SINCE_1970));
/** The longest id of a job fits. */
export const TEXT = v.pipe(v.string(), v.maxLength(1024, 'Enter at most 1,024 characters'));
export const SPANS = v.pipe(
  v.array(v.object({ partition: INDEX, from: OFFSET, to: OFFSET })),
  v.check(
    (spans) => new Set(spans.map(({ partition }) => partition)).size === spans.length,
    'Name each partition once',
  ),
);
/** Where a dead-letter topic ended in a dry run. */
export const LETTER_ENDS = v.object({ topicId: NAME, offsets: v.array(OFFSET) as v.GenericSchema<readonly number[]> });
