import { CLIENT_MECHANISMS } from '../client/log-in.ts';
import { parseEndpoint } from '../client/parse-endpoint.ts';
import type { ClientOptions, QueueOptions, WorkerOptions } from './queue.d.cts';
import { unknownName } from './unknown-name.ts';

type Rule = readonly [expected: string, accepts: (value: unknown) => boolean];

const isText = (value: unknown): value is string => typeof value === 'string' && value !== '';
const isTopic = (value: unknown): boolean => isText(value) && /^[\w.-]{1,249}$/.test(value);
const integer = (min: number, max = 2 ** 31 - 1): Rule => [
  `an integer from ${min} to ${max}`,
  (value) => typeof value === 'number' && Number.isInteger(value) && value >= min && value <= max,
];
const [POSITIVE, isPositive] = integer(1);
const TEXT: Rule = ['a string that is not empty', isText];
const REQUIRED: readonly string[] = ['brokers', 'topic', 'group'];
const CLIENT_RULES: Readonly<Record<keyof ClientOptions, Rule>> = {
  brokers: [
    "an array of addresses, such as ['localhost:9092']",
    (value) => Array.isArray(value) && value.length > 0 && value.every((each) => isText(each) && parseEndpoint(each)),
  ],
  topic: ['the name of a topic', isTopic],
  clientId: TEXT,
  ssl: ['a boolean, or options for tls.connect()', (value) => ['boolean', 'object'].includes(typeof value)],
  sasl: [
    `{ mechanism, username, password }, with one of the mechanisms ${CLIENT_MECHANISMS.join(', ').toLowerCase()}`,
    (value) => {
      const { mechanism, username, password } = Object(value);
      return [mechanism, username, password].every(isText) && CLIENT_MECHANISMS.includes(mechanism.toUpperCase());
    },
  ],
};

export const WORKER_RULES: Readonly<Record<keyof WorkerOptions, Rule>> = {
  ...CLIENT_RULES,
  group: TEXT,
  concurrency: integer(1, 100_000),
  attempts: integer(1, 10_000),
  backoffMs: integer(0),
  maxBackoffMs: integer(0),
  timeoutMs: integer(1),
  orderByKey: ['a boolean', (value) => typeof value === 'boolean'],
  rateLimit: [
    `{ max, perMs }, each ${POSITIVE}, or false`,
    (value) => {
      const { max, perMs, ...others } = Object(value);
      return value === false || (isPositive(max) && isPositive(perMs) && Object.keys(others).length === 0);
    },
  ],
  groupConcurrency: [`${POSITIVE}, or false`, (value) => value === false || isPositive(value)],
  deadLetterTopic: ['the name of a topic, or false', (value) => value === false || isTopic(value)],
  onError: ['a function', (value) => typeof value === 'function'],
};
const QUEUE_RULES: Readonly<Record<keyof QueueOptions, Rule>> = {
  ...CLIENT_RULES,
  partitions: integer(1),
  maxDelayMs: integer(1, Number.MAX_SAFE_INTEGER),
  timeoutMs: integer(1),
  maxBufferBytes: integer(1, Number.MAX_SAFE_INTEGER),
};

/** The errors show no values, which could be passwords. */
function check(options: ClientOptions, rules: Readonly<Record<string, Rule>>): void {
  const given: Record<string, unknown> = { ...options };
  const unknown = Object.keys(given).find((name) => !Object.hasOwn(rules, name));
  if (unknown !== undefined) throw unknownName('option', unknown, `The options are ${Object.keys(rules).join(', ')}`);
  for (const [name, [expected, accepts]] of Object.entries(rules)) {
    const isValid = given[name] === undefined ? !REQUIRED.includes(name) : accepts(given[name]);
    if (!isValid) throw new TypeError(`The option ${name} must be ${expected}`);
  }
}

export function checkQueueOptions(options: QueueOptions): void {
  check(options, QUEUE_RULES);
}

export function checkGroup(group: unknown): void {
  if (!isText(group)) throw new TypeError("The argument must be the name of the workers' group");
}

export function checkOptions(options: WorkerOptions, handler: unknown): void {
  check(options, WORKER_RULES);
  if (options.deadLetterTopic === options.topic)
    throw new TypeError('The option deadLetterTopic must differ from topic');
  if (typeof handler !== 'function') throw new TypeError('The second argument must be the function that handles a job');
}
