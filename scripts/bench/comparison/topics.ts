/** The topics that all rounds on a cluster share. */

import { fill } from '../../../test/support/clients/fill.ts';
import type { System } from '../system.ts';
import type { Context } from '../workload.ts';

export const PARTITIONS = 12;
export const RECORD_BYTES = 1024;
export const BACKLOG_RECORDS = 600_000;

interface Topics {
  readonly backlog: string;
  readonly keyed: string;
  readonly delivery: string;
}

const topics = new WeakMap<System, Topics>();

export async function createTopics(context: Context): Promise<void> {
  const create = (): ReturnType<Context['createTopic']> => context.createTopic(PARTITIONS, { isKept: true });
  const backlog = await create();
  await fill(backlog, BACKLOG_RECORDS * RECORD_BYTES, RECORD_BYTES);
  topics.set(context.system, {
    backlog: backlog.topic,
    keyed: (await create()).topic,
    delivery: (await create()).topic,
  });
}

export function topicsOf({ system }: Context): Topics {
  return topics.get(system)!;
}
