/** What a handler gets. */
import { JOB_HEADER } from '../kafka-protocol/job-headers.ts';
import type { LogRecord } from '../kafka-protocol/records.ts';
import type { Lock } from './partition-locks.ts';
import type { Job } from './queue.d.cts';
import { RecordFields, textIn } from './record-fields.ts';

const CONTROLLER = Symbol('controller');

/**
 * Node creates a signal on first use, which costs more than the rest of a job. So would a getter of its own for each
 * job, and `{ ...job }` would miss an inherited one.
 */
const SIGNAL = {
  enumerable: true,
  configurable: true,
  get(this: { readonly [CONTROLLER]: AbortController }): AbortSignal {
    return this[CONTROLLER].signal;
  },
};

export class RunningJob extends RecordFields implements Job {
  readonly topic: string;
  readonly partition: number;
  readonly offset: number;
  readonly timestamp: number;
  readonly attempt: number;
  readonly isLastAttempt: boolean;
  declare readonly signal: AbortSignal;
  declare readonly id?: string;
  declare readonly schedule?: NonNullable<Job['schedule']>;

  constructor(topic: string, lock: Lock, record: LogRecord, isLastAttempt: boolean) {
    super(record);
    this.topic = topic;
    this.partition = lock.partition;
    this.offset = lock.offset;
    this.timestamp = record.timestamp;
    this.attempt = lock.attempt;
    this.isLastAttempt = isLastAttempt;
    Object.defineProperty(this, CONTROLLER, { value: lock.controller });
    Object.defineProperty(this, 'signal', SIGNAL);
    const id = textIn(record.headers, JOB_HEADER.id);
    const schedule = scheduleIn(record.headers);
    if (id !== undefined) this.id = id;
    if (schedule !== undefined) this.schedule = schedule;
  }
}

function scheduleIn(headers: LogRecord['headers']): Job['schedule'] {
  const id = textIn(headers, JOB_HEADER.schedule);
  if (id === undefined) return undefined;
  const previous = textIn(headers, JOB_HEADER.previousTick);
  return {
    id,
    tickAt: new Date(Number(textIn(headers, JOB_HEADER.tick))),
    previousTickAt: previous === undefined ? undefined : new Date(Number(previous)),
  };
}
