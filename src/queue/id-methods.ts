/** The methods of a queue that find and cancel a job by its id. */
import { type JobName, JobsById } from '../client/admin/job-ids.ts';
import { jobIdHash } from '../client/job-id-hash.ts';
import type { KafkaClient } from '../client/kafka-client.ts';
import { isRejection } from '../client/request-error.ts';
import type { IdTurns } from './adding/id-turns.ts';
import { copyOf, isA } from './adding/job-content.ts';
import { checkId } from './adding/job-id.ts';
import { needs } from './permissions.ts';
import type { CancelOptions, CancelOutcome, FoundJob, GetOptions, OpenQueue } from './queue.d.cts';
import type { QueueCalls } from './queue-calls.ts';
import { RecordFields } from './record-fields.ts';
import { unknownName } from './unknown-name.ts';

export class CancelJobError extends Error {
  override name = 'CancelJobError';
  readonly retry: () => Promise<CancelOutcome>;

  constructor(cause: Error, retry: () => Promise<CancelOutcome>) {
    super(`It is unknown whether the job was cancelled. Call error.retry() to find out. ${cause.message}`, { cause });
    this.retry = retry;
  }
}

interface Target {
  readonly offset?: number | undefined;
  readonly isRepeated?: boolean;
}

export function idMethods(
  calls: QueueCalls,
  turns: Pick<IdTurns, 'take'>,
  topic: string,
): Pick<OpenQueue, 'get' | 'cancel'> {
  let jobs: JobsById | undefined;
  /** The turn is taken at once, and the call waits for it in its line. */
  function method<Argument, Result>(
    run: (jobs: JobsById, name: JobName, argument: Argument) => Promise<Result>,
  ): (name: JobName, argument: Argument) => Promise<Result> {
    const call = calls.method(
      async (client: KafkaClient, begun: Promise<unknown>, name: JobName, argument: Argument) => {
        await begun;
        jobs ??= new JobsById(client, topic);
        return run(jobs, name, argument);
      },
    );
    return (name, argument) => {
      const { begun, end } = turns.take(jobIdHash(name.id, name.key));
      return call(begun, name, argument).finally(end);
    };
  }
  const get = method(getJob);
  const cancel: (name: JobName, target: Target) => Promise<CancelOutcome> = method(async (jobs, name, target) => {
    const offset = target.offset ?? (await jobs.find(name));
    if (offset === undefined) return 'not-found';
    return jobs.cancel(name, offset, target.isRepeated).catch((error: Error) => {
      if (isRejection(error)) throw error;
      throw new CancelJobError(error, () => cancel(name, { offset, isRepeated: true }));
    });
  });
  return {
    async get(id: string, options?: GetOptions) {
      const { key, group } = checked(options, ['key', 'group']);
      if (group !== undefined && (typeof group !== 'string' || group === ''))
        throw new TypeError("The option group must be the name of the workers' group");
      const permission = `Read on topic ${topic}${group === undefined ? '' : `, and Describe on group ${group}`}`;
      return get(nameOf(id, key), group).catch(needs(permission, [], 'queue'));
    },
    async cancel(id: string, options?: CancelOptions) {
      const { key, offset } = checked(options, ['key', 'offset']);
      if (offset !== undefined && !(Number.isSafeInteger(offset) && offset >= 0))
        throw new TypeError("The option offset must be a job's offset");
      return cancel(nameOf(id, key), { offset }).catch(needs(`Write on topic ${topic}`, [], 'queue'));
    },
  };
}

async function getJob(jobs: JobsById, name: JobName, group: string | undefined): Promise<FoundJob | undefined> {
  const found = await jobs.get(name, group);
  if (found === undefined) return undefined;
  const { record = { key: name.key, value: null, headers: [] }, nextMs, partition, offset, state, attempts } = found;
  return Object.assign(new RecordFields(record), {
    id: name.id,
    partition,
    offset,
    state,
    attempts,
    nextAt: nextMs === undefined ? undefined : new Date(nextMs),
  });
}

function nameOf(id: string, key: GetOptions['key']): JobName {
  checkId(id, 'id');
  return { id, key: copyOf(key ?? null, 'option key') };
}

/** A number comes from `ids.map(queue.cancel)`. */
function checked<Options extends object>(
  options: Options | undefined,
  names: (keyof Options & string)[],
): Partial<Options> {
  if (options === undefined || typeof options === 'number') return {};
  if (!isA('Object', options))
    throw new TypeError(`The second argument must be an object, such as { ${names.join(', ')} }`);
  for (const name in options)
    if (!names.includes(name)) throw unknownName('option', name, `The options are ${names.join(', ')}`);
  return options;
}
