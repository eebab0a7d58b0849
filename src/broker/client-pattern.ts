/**
 * Regular expressions that clients send. They have RE2's syntax, as in Kafka, and match in linear time: JavaScript's
 * own engine can take exponential time in the broker's only thread.
 */
import { RE2JSException, RE2Set } from 're2js';

const MAX_LENGTH = 1000;
const MAX_INSTRUCTIONS = 5000;
const TOPIC_NAME_LENGTH = 249;
/** Each class that reaches beyond ASCII builds a table, which can take 15 ms. */
const MAX_UNICODE_CLASSES = 4;
/** What one pattern may keep to speed up later matches. */
const CACHE_BYTES = 256 * 1024;

const QUOTED = /\\Q.*?(?:\\E|$)/s;
const ESCAPE = /\\[pPx]\{[^}]*\}|\\[pP].|\\./s;
const CLASS = /\[\^?\]?(?:\[:\^?[a-z]+:\]|\\.|[^\]])*\]?/s;
const FLAGS = /\(\?[imsU-]*\)/;
const GROUP = /\((?:\?(?:[imsU-]*:|P?<\w*>))?/;
const COUNT = /\{(?:0|[1-9]\d*)(?:,(?:0|[1-9]\d*)?)?\}/;
const TOKEN = new RegExp([QUOTED, ESCAPE, CLASS, FLAGS, GROUP, COUNT, /./].map(({ source }) => source).join('|'), 'gs');
const UNICODE_CLASS = /\\[pP]|-(?:\\x\{|[\u0100-\uffff])/g;

const isCount = (token: string): boolean => token.length > 1 && token.startsWith('{');
const isRepetition = (token: string): boolean => isCount(token) || ['*', '+', '?'].includes(token);

/** About how many characters, classes and groups there are once counted repetitions are written out. */
function expandedLength(tokens: readonly string[]): number {
  const outside: number[] = [];
  let length = 0;
  let last = 0;
  for (const token of tokens) {
    if (isCount(token)) {
      const times = Math.max(1, ...token.slice(1, -1).split(',').map(Number));
      length += last * (times - 1);
      last *= times;
    } else if (token === ')') {
      last = length + 1;
      length = last + (outside.pop() ?? 0);
    } else if (token.startsWith('(') && !token.endsWith(')')) {
      outside.push(length);
      length = 0;
    } else if (!isRepetition(token) && !token.startsWith('(') && token !== '\\Q\\E') {
      last = 1;
      length += token.startsWith('\\Q') ? token.length : 1;
    }
  }
  return length;
}

const tooLarge = (limit: number): string => `it expands to more than ${limit} instructions; use smaller counts in {}`;

/** Compiling alone can take seconds, so the limits are checked on the text first. */
function problemInText(source: string): string | undefined {
  if (source.length > MAX_LENGTH) return `it has ${source.length} characters, and the limit is ${MAX_LENGTH}`;
  const tokens = source.match(TOKEN) ?? [];
  // re2js takes these, but RE2/J, which Kafka uses, does not.
  if (tokens.some((token, index) => token === '{' && isRepetition(tokens[index + 1] ?? ''))) {
    return 'it repeats a { that is not escaped; write \\{';
  }
  const classes = tokens.filter((token) => token.startsWith('[') || /^\\p/i.test(token));
  if (classes.flatMap((token) => token.match(UNICODE_CLASS) ?? []).length > MAX_UNICODE_CLASSES) {
    return `it has more than ${MAX_UNICODE_CLASSES} Unicode classes or ranges`;
  }
  return expandedLength(tokens) > MAX_INSTRUCTIONS ? tooLarge(MAX_INSTRUCTIONS) : undefined;
}

/**
 * Returns a test of whether a whole name matches, or the reason why the pattern is invalid. A match can take a step for
 * each character and instruction, so the pattern must be smaller for names that are longer than those of topics.
 */
export function compileClientPattern(
  source: string,
  longestName = TOPIC_NAME_LENGTH,
): ((name: string) => boolean) | string {
  const problem = problemInText(source);
  if (problem !== undefined) return problem;
  // Only a set takes a limit for its cache.
  const set = new RE2Set(RE2Set.ANCHOR_BOTH, 0, CACHE_BYTES);
  try {
    set.add(source);
    set.compile();
  } catch (error) {
    if (error instanceof RE2JSException) return error.message;
    throw error;
  }
  const limit = Math.floor((MAX_INSTRUCTIONS * TOPIC_NAME_LENGTH) / Math.max(longestName, TOPIC_NAME_LENGTH));
  if (set.prog.numInst() > limit) return tooLarge(limit);
  return (name) => set.match(name).length > 0;
}
