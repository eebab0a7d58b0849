/**
 * Lets the backup leader delay commits on all coordinators (commit-hold.ts):
 *
 *     transactions.hold, transactions.release: name, limit → the `__transaction_state` partitions that succeeded
 */
import { Message } from '../../kafka-protocol/codec.ts';
import { array, int32, string } from '../../kafka-protocol/schema.ts';
import type { RaftGroups } from '../../raft/raft-group.ts';
import type { BrokerId } from '../../std/brands.ts';
import type { TransactionShard } from './transaction-shard.ts';

const HOLD_SERVICE = 'transactions.hold';
const RELEASE_SERVICE = 'transactions.release';
const TIMEOUT_MS = 2_000;
const VERSION = 0;
const VERSIONS = { min: 0, max: 0 };

const question = new Message('CommitHold', VERSIONS, VERSIONS, { name: string('0+'), limitMs: int32('0+') });
const answer = new Message('CommitsHeld', VERSIONS, VERSIONS, { partitions: array('0+', 'int32') });

export interface Hold {
  /** Must be unique. */
  readonly name: string;
  readonly limitMs: number;
}

/** Runs `work`, and returns the `__transaction_state` partitions that certainly decided no commit meanwhile. */
export async function withoutCommits(
  raft: Pick<RaftGroups, 'request'>,
  { brokers, ...hold }: Hold & { readonly brokers: readonly BrokerId[] },
  work: () => Promise<void>,
): Promise<ReadonlySet<number>> {
  const payload = Buffer.concat(question.encode(hold, VERSION));
  const ask = (broker: BrokerId, service: string): Promise<readonly number[]> =>
    raft.request(broker, service, payload, TIMEOUT_MS).then(
      (bytes) => answer.decodeOwn(bytes, VERSION).partitions,
      () => [],
    );
  const held = await Promise.all(brokers.map((broker) => ask(broker, HOLD_SERVICE)));
  await work();
  const released = await Promise.all(brokers.map((broker) => ask(broker, RELEASE_SERVICE)));
  return new Set(held.flatMap((partitions, at) => partitions.filter((partition) => released[at]!.includes(partition))));
}

export function serveCommitHolds(raft: Pick<RaftGroups, 'serve'>, shards: ReadonlyMap<number, TransactionShard>): void {
  const serve = (
    service: string,
    act: (shard: TransactionShard, hold: Hold, done: (worked: boolean) => void) => void,
  ) =>
    raft.serve(service, async (_, payload) => {
      const hold = question.decodeOwn(payload, VERSION);
      const all = [...shards];
      const worked = await Promise.all(all.map(([, shard]) => new Promise<boolean>((done) => act(shard, hold, done))));
      const partitions = all.filter((_, at) => worked[at]).map(([partition]) => partition);
      return Buffer.concat(answer.encode({ partitions }, VERSION));
    });
  serve(HOLD_SERVICE, (shard, { name, limitMs }, done) => shard.holdCommits(name, limitMs, done));
  serve(RELEASE_SERVICE, (shard, { name }, done) => shard.releaseCommits(name, done));
}
