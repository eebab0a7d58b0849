/** What a browser can ask of the server besides pages. Input is checked against its schema before `run` sees it. */
import * as v from 'valibot';
import type { Context } from '../context.ts';

export interface Action<Input, Output> {
  readonly input: v.GenericSchema<Input>;
  /** A read-only console refuses it. Others log it, and look at the cluster again. */
  readonly isChange: boolean;
  /** What it throws reaches the page as a sentence. */
  run(input: Input, context: Context): Output;
}

export function question<Input, Output>(
  input: v.GenericSchema<Input>,
  run: (input: Input, context: Context) => Output,
): Action<Input, Output> {
  return { input, isChange: false, run };
}

/** `run` gives a sentence on what it did, for the page and the log. */
export function change<Input>(
  input: v.GenericSchema<Input>,
  run: (input: Input, context: Context) => Promise<string>,
): Action<Input, Promise<string>> {
  return { input, isChange: true, run };
}

export const NAME = v.pipe(v.string(), v.nonEmpty('A name is needed'), v.maxBytes(32_767));
const WHOLE = 'A whole number from 0 on is needed';
export const OFFSET = v.pipe(v.number(WHOLE), v.safeInteger(WHOLE), v.minValue(0, WHOLE));
export const INDEX = v.pipe(OFFSET, v.maxValue(2 ** 31 - 1));
