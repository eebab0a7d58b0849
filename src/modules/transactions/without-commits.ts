/** Lets the backup leader delay commits on all coordinators (commit-hold.ts). */
import type { RaftGroups } from '../../raft/raft-group.ts';
import type { BrokerId } from '../../std/brands.ts';
import { HOLD, RELEASE } from './transaction-messages.ts';
import type { TransactionShard } from './transaction-shard.ts';

const TIMEOUT_MS = 2_000;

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
  const ask = (broker: BrokerId, service: typeof HOLD): Promise<readonly number[]> =>
    service.call(raft, broker, hold, TIMEOUT_MS).then(
      ({ partitions }) => partitions,
      () => [],
    );
  const held = await Promise.all(brokers.map((broker) => ask(broker, HOLD)));
  await work();
  const released = await Promise.all(brokers.map((broker) => ask(broker, RELEASE)));
  return new Set(held.flatMap((partitions, at) => partitions.filter((partition) => released[at]!.includes(partition))));
}

export function serveCommitHolds(raft: Pick<RaftGroups, 'serve'>, shards: ReadonlyMap<number, TransactionShard>): void {
  const serve = (
    service: typeof HOLD,
    act: (shard: TransactionShard, hold: Hold, done: (worked: boolean) => void) => void,
  ) =>
    service.serve(raft, async (hold) => {
      const all = [...shards];
      const worked = await Promise.all(all.map(([, shard]) => new Promise<boolean>((done) => act(shard, hold, done))));
      return { partitions: all.filter((_, at) => worked[at]).map(([partition]) => partition) };
    });
  serve(HOLD, (shard, { name, limitMs }, done) => shard.holdCommits(name, limitMs, done));
  serve(RELEASE, (shard, { name }, done) => shard.releaseCommits(name, done));
}
