/** The arguments of each method. Tests in plain JavaScript have no compiler to check them. */
import * as v from 'valibot';
import { ErrorCode } from '../../kafka-protocol/error-codes.ts';
import { WAIT_MS } from '../cluster/wait-until.ts';
import type { Call, Method } from '../messages.ts';

const UNITS_MS: Readonly<Record<string, number>> = { ms: 1, s: 1_000, m: 60_000, h: 3_600_000, d: 86_400_000 };
const BROKERS_MAX = 9;

/** A value that `read` converts, or rejects by returning undefined. */
function value<T>(expected: string, read: (input: unknown) => T | undefined): v.GenericSchema<unknown, T> {
  return v.pipe(
    v.custom((input) => read(input) !== undefined, `must be ${expected}`),
    v.transform((input) => read(input) as T),
  );
}

function whole(min: number, max = Number.MAX_SAFE_INTEGER): v.GenericSchema<unknown, number> {
  const range = max >= Number.MAX_SAFE_INTEGER ? `of at least ${min}` : `from ${min} to ${max}`;
  return value(`a whole number ${range}`, (input) =>
    typeof input === 'number' && Math.floor(input) === input && input >= min && input <= max ? input : undefined,
  );
}

function fields<const E extends v.ObjectEntries>(
  entries: E,
): v.StrictObjectSchema<E, v.ErrorMessage<v.StrictObjectIssue>> {
  return v.strictObject(entries, ({ expected }) => {
    if (expected === 'never') return `is unknown. Known: ${Object.keys(entries).join(', ')}`;
    return expected === 'Object' ? `must be an object with ${Object.keys(entries).join(', ')}` : 'is missing';
  });
}

function byName<T>(item: v.GenericSchema<unknown, T>, example: string): v.GenericSchema<unknown, Record<string, T>> {
  const expected = `must be an object, such as ${example}`;
  const isPlain = v.custom<Record<string, unknown>>((input) => input?.constructor === Object, expected);
  return v.optional(v.pipe(isPlain, v.record(v.string(), item)), {});
}

const text = value('a string that is not empty', (input) => (typeof input === 'string' && input) || undefined);
const flag = v.optional(v.boolean('must be true or false'), false);
const broker = value('the id of a broker, such as 1', (input) => (typeof input === 'number' ? input : undefined));

const duration = value("milliseconds, or a duration such as '500ms', '30s', '5m', '2h' or '8d'", (input) => {
  const [, amount, unit] = /^(\d*\.?\d+)(ms|s|m|h|d)$/.exec(`${input}`) ?? [];
  const ms = typeof input === 'number' ? input : Number(amount) * (UNITS_MS[unit ?? ''] ?? Number.NaN);
  return ms >= 0 ? Math.ceil(ms) : undefined;
});
const timeout = v.optional(duration, WAIT_MS);

const data = value('a string, a Uint8Array or null (JSON.stringify makes a string)', (input) => {
  if (typeof input === 'string') return Buffer.from(input);
  return input === null || input instanceof Uint8Array ? input : undefined;
});

const setting = v.union([v.string(), v.number(), v.boolean()], 'must be a string, a number or a boolean');

const topic = v.lazy((input) =>
  typeof input === 'object'
    ? fields({
        partitions: v.optional(whole(1)),
        replicas: v.optional(whole(1)),
        configs: byName(setting, "{ 'cleanup.policy': 'compact' }"),
      })
    : whole(1),
);

const record = fields({
  key: v.optional(data),
  value: data,
  headers: byName(data, "{ source: 'test' }"),
  partition: v.optional(whole(0)),
  timestamp: v.optional(whole(0)),
  offset: v.optional(whole(0)),
});

const APIS = ['Produce', 'Fetch', 'OffsetCommit', 'EndTxn'] as const;
const match = fields({
  api: v.picklist(APIS, `must be one of ${APIS.join(', ')}`),
  topic: v.optional(text),
  times: v.optional(whole(1, Number.POSITIVE_INFINITY)),
});

/** kafkajs reports some errors by their older names. */
const ERROR_CODES = {
  ...ErrorCode,
  UNKNOWN: ErrorCode.UNKNOWN_SERVER_ERROR,
  NOT_LEADER_FOR_PARTITION: ErrorCode.NOT_LEADER_OR_FOLLOWER,
  GROUP_LOAD_IN_PROGRESS: ErrorCode.COORDINATOR_LOAD_IN_PROGRESS,
  GROUP_COORDINATOR_NOT_AVAILABLE: ErrorCode.COORDINATOR_NOT_AVAILABLE,
  NOT_COORDINATOR_FOR_GROUP: ErrorCode.NOT_COORDINATOR,
};

const error = value(
  "the name of one of Kafka's errors, such as NOT_ENOUGH_REPLICAS",
  (input) => Object.entries(ERROR_CODES).find(([name]) => name === input && name !== 'NONE')?.[1],
);

const start = fields({
  options: fields({
    brokers: v.optional(whole(1, BROKERS_MAX), 3),
    topics: byName(topic, '{ orders: 3 }'),
    properties: byName(setting, "{ 'num.partitions': 3 }"),
    users: byName(text, "{ alice: 'her password' }"),
    port: v.optional(whole(0, 65_535)),
    schemaRegistryPort: v.optional(whole(0, 65_535)),
    directory: v.optional(text),
    productionRouting: flag,
    log: flag,
  }),
});

const INPUTS = {
  startBroker: start,
  startCluster: start,
  createTopic: fields({ name: text, topic: v.optional(topic, {}) }),
  produce: fields({ topic: text, records: v.array(record, "must be an array, such as [{ value: 'a' }]") }),
  records: fields({ topic: text, options: fields({ uncommitted: flag }) }),
  waitForRecords: fields({ topic: text, count: whole(0), options: fields({ uncommitted: flag, timeout }) }),
  waitForGroup: fields({ group: text, options: fields({ members: v.optional(whole(0)), timeout }) }),
  waitForLag: fields({ group: text, lag: v.optional(whole(0), 0), options: fields({ timeout }) }),
  leader: fields({ topic: text, partition: v.optional(whole(0), 0) }),
  coordinator: fields({ group: text }),
  kill: fields({ broker }),
  restart: fields({ broker }),
  pause: fields({ broker }),
  partition: fields({ sides: v.array(v.array(broker, 'must be an array of broker ids, such as [1, 2]')) }),
  slowDisk: fields({ broker, flush: duration }),
  fullDisk: fields({ broker }),
  fail: fields({ match, error }),
  loseAnswer: fields({ match }),
  endFault: fields({ fault: v.number() }),
  rebalance: fields({ group: text }),
  expireSession: fields({ group: text, clientId: v.optional(text) }),
  advanceTime: fields({ by: duration }),
  openConsole: fields({}),
  stop: fields({}),
} satisfies Record<Call['method'], v.GenericSchema>;

export type Input<M extends Call['method']> = v.InferOutput<(typeof INPUTS)[M]>;

/** `signal` is aborted when the caller no longer waits. */
export type Methods = { readonly [M in Method]: (input: Input<M>, signal: AbortSignal) => Promise<unknown> };

/** Throws an error that names the first wrong field. */
export function parseInput<M extends Call['method']>(method: M, input: object): Input<M> {
  const { success, output, issues } = v.safeParse(INPUTS[method], input, { abortEarly: true });
  if (success) return output;
  const [issue] = issues;
  const isSecret = issue.path?.[1]?.key === 'users';
  const received = issue.message.startsWith('must') && !isSecret ? `, but is ${issue.received}` : '';
  throw new Error(`${v.getDotPath(issue)} ${issue.message}${received}`);
}
