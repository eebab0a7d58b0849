/** Setup for stories in which a cluster restores topics from its own backup. */

import type { TopicRestoreRequest } from '../../../src/admin-api/restore.ts';
import { restoreApi } from '../../../src/kafka-protocol/command-api.ts';
import { ErrorCode } from '../../../src/kafka-protocol/error-codes.ts';
import { decodePoint, type Point, type PointRow } from '../../../src/modules/bucket/point.ts';
import { expandPoint } from '../../support/expand-point.ts';
import { confirmRetention } from '../cluster/confirm-retention.ts';
import { SimulatedBackup } from '../cluster/simulated-backup.ts';
import { Violation } from '../raft-oracle.ts';
import { SimulatedTime } from '../simulated-clock.ts';
import { type SharedStage, StoryCluster } from './story-cluster.ts';

const STEP_MS = 60_000;
const ANSWER_MS = 10_000;

export async function formBackedUpCluster(
  seed: number,
  properties: Readonly<Record<string, string>> = {},
  intervalMs = 300,
  prepare: (backup: SimulatedBackup) => void = () => undefined,
): Promise<{ cluster: StoryCluster; backup: SimulatedBackup }> {
  const stage = backedUpStage(seed, intervalMs);
  prepare(stage.backup);
  const cluster = new StoryCluster(seed, [1, 1, 1], properties, stage);
  await cluster.form();
  return { cluster, backup: stage.backup };
}

export function backedUpStage(seed: number, intervalMs: number): SharedStage {
  const time = new SimulatedTime();
  const backup = new SimulatedBackup(time, {
    seed,
    properties: { 'remote.storage.url': 's3://backups/prod' },
    overrides: {
      'backup.interval.ms': intervalMs,
      'backup.keep.deleted.ms': 600_000,
      'remote.log.manager.task.interval.ms': 300,
      'log.retention.check.interval.ms': 500,
    },
    latencyMs: 10,
    faultEveryMs: undefined,
    excludedTopic: undefined,
  });
  return { time, backup };
}

/** Resolves when the restore has begun, and its retention is confirmed. */
export async function restoreTopic(cluster: StoryCluster, request: TopicRestoreRequest): Promise<void> {
  await askRestore(cluster, 'startTopic', request);
  await cluster.step(confirmRetention(cluster.client));
}

export async function askRestore<Result extends object>(
  cluster: StoryCluster,
  command: string,
  request: object,
): Promise<Result> {
  const { client } = cluster;
  const options = Buffer.from(JSON.stringify(request));
  const ask = async (): Promise<Result | string | undefined> => {
    const answer = await client.ask(restoreApi, 0, { command, options }, ANSWER_MS);
    client.switchBroker();
    if (answer?.errorCode === ErrorCode.INVALID_REQUEST) return `${answer.errorMessage}`;
    if (answer?.errorCode !== ErrorCode.NONE) return undefined;
    const result = JSON.parse(Buffer.from(answer.result).toString()) as Result & { isDone?: boolean };
    return result.isDone === false ? undefined : result;
  };
  const outcome = await cluster.retry(ask, STEP_MS, `The command ${command} gets no result`);
  if (typeof outcome === 'string') throw new Violation(outcome);
  return outcome;
}

/** `row` is the first partition that has records. */
export function newestPoint({ bucket }: SimulatedBackup): { point: Point; row: PointRow; folder: string } {
  const keys = bucket.keys().filter((each) => /points\/0*[1-9]/.test(each));
  const key = keys.sort().at(-1)!;
  const folder = key.replace(/points\/.*/, '');
  const point = expandPoint(decodePoint(bucket.contentOf(key)!), (name) => bucket.contentOf(folder + name));
  return { point, row: point.rows.find(({ extents }) => extents.length > 0)!, folder };
}
