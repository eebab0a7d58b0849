/**
 * Ends transactions that stay open in a partition because a recovery lost their marker or the coordinator's entries.
 * They would block `read_committed` consumers forever.
 *
 * Partitions are queried before coordinators. Ending a transaction again that finished in between has no effect, so
 * this is safe while producers are running.
 */

import { definePeerService, emptyJson, json, type PeerService } from '../../broker/calls/peer-service.ts';
import type { Cluster } from '../../broker/cluster/cluster.ts';
import { Partition } from '../../broker/partition/partition.ts';
import type { TransactionEnd, TransactionIdentity } from '../../broker/partition/transaction.ts';
import { ErrorCode } from '../../kafka-protocol/error-codes.ts';
import { TRANSACTION_STATE_TOPIC } from '../../kafka-protocol/internal-topics.ts';
import type { RaftGroups } from '../../raft/raft-group.ts';
import type { BrokerId, GroupId } from '../../std/brands.ts';
import type { TransactionCoordinator } from './transaction-coordinator.ts';
import { isUnfinished, type TransactionalId } from './transactional-id.ts';

export const OPEN = definePeerService({
  name: 'recovery.openTransactions',
  request: emptyJson,
  response: json<OpenAnswer>(),
});
export const KNOWN = definePeerService({
  name: 'recovery.knownTransactions',
  request: json<readonly string[]>(),
  response: json<KnownAnswer>(),
});
export const END = definePeerService({
  name: 'recovery.endTransactions',
  request: json<readonly (OpenTransaction & TransactionEnd)[]>(),
  response: json<{ isDone: boolean }>(),
});

const TIMEOUT_MS = 10_000;

interface OpenTransaction extends TransactionIdentity {
  readonly groupId: GroupId;
}

interface OpenAnswer {
  readonly led: readonly GroupId[];
  readonly open: readonly OpenTransaction[];
}

interface KnownAnswer {
  /** The partitions of `__transaction_state` whose leadership a quorum confirmed. */
  readonly shards: readonly number[];
  readonly unfinished: readonly string[];
  readonly committed: readonly string[];
}

export interface OrphanedTransactionsOptions {
  readonly cluster: Pick<Cluster, 'image' | 'liveBrokers' | 'partitions' | 'partitionByGroup'>;
  readonly raft: Pick<RaftGroups, 'request' | 'serve' | 'leaderOf'>;
  readonly coordinator: Pick<TransactionCoordinator, 'shardsByPartition'>;
}

export class OrphanedTransactions {
  readonly #options: OrphanedTransactionsOptions;

  constructor(options: OrphanedTransactionsOptions) {
    this.#options = options;
    const { raft } = options;
    OPEN.serve(raft, () => this.#open());
    KNOWN.serve(raft, (keys) => this.#known(new Set(keys)));
    END.serve(raft, async (ends) => {
      const codes = await Promise.all(ends.map((end) => this.#endHere(end)));
      return { isDone: codes.every((code) => code === ErrorCode.NONE) };
    });
  }

  /** Returns how many it ended. Undefined if a leader changed or did not respond, and the caller must retry. */
  async end(): Promise<number | undefined> {
    const { cluster, raft } = this.#options;
    const brokers = cluster.liveBrokers();
    const answers = await Promise.all(brokers.map((broker) => this.#ask(broker, OPEN, {})));
    const led = new Set(answers.flatMap((answer) => answer?.led ?? []));
    const placements = [...cluster.image.topics.values()].flatMap(({ partitions }) => partitions);
    if (placements.some(({ groupId }) => !led.has(groupId) && raft.leaderOf(groupId) !== undefined)) return undefined;
    const keys = [...new Set(answers.flatMap((answer) => answer?.open.map(keyOf) ?? []))];
    if (keys.length === 0) return 0;

    const known = await Promise.all(brokers.map((broker) => this.#ask(broker, KNOWN, keys)));
    const shards = new Set(known.flatMap((answer) => answer?.shards ?? []));
    if (shards.size !== cluster.image.topics.get(TRANSACTION_STATE_TOPIC)?.partitions.length) return undefined;
    const unfinished = new Set(known.flatMap((answer) => answer?.unfinished ?? []));
    const committed = new Set(known.flatMap((answer) => answer?.committed ?? []));
    const outcomes = await Promise.all(
      brokers.map(async (broker, at) => {
        const ends = (answers[at]?.open ?? [])
          .filter((each) => !unfinished.has(keyOf(each)))
          .map((each) => ({ ...each, isCommitted: committed.has(keyOf(each)), coordinatorTerm: 0 }));
        return ends.length === 0 || (await this.#ask(broker, END, ends))?.isDone === true;
      }),
    );
    return outcomes.every(Boolean) ? keys.filter((key) => !unfinished.has(key)).length : undefined;
  }

  #open(): OpenAnswer {
    const led = [...this.#options.cluster.partitions()].filter(({ group }) => group.isReady);
    return {
      led: led.map(({ groupId }) => groupId),
      open: led.flatMap((log) =>
        log instanceof Partition ? log.openTransactions().map((each) => ({ ...each, groupId: log.groupId })) : [],
      ),
    };
  }

  async #known(wanted: ReadonlySet<string>): Promise<KnownAnswer> {
    const answer = { shards: [] as number[], unfinished: [] as string[], committed: [] as string[] };
    const note = (known: TransactionalId): void => {
      // The producer id changes when its epochs run out, and the transaction may have used the previous id.
      for (const identity of [known.current, known.marker, known.ended?.identity]) {
        const key = identity && keyOf({ producerId: identity.producerId, number: known.number });
        if (key === undefined || !wanted.has(key)) continue;
        if (isUnfinished(known)) answer.unfinished.push(key);
        else if (known.status === 'committed') answer.committed.push(key);
      }
    };
    const reads = Array.from(
      this.#options.coordinator.shardsByPartition(),
      ([partition, shard]) =>
        new Promise<void>((resolve) =>
          shard.read((errorCode, state) => {
            if (errorCode === ErrorCode.NONE) {
              answer.shards.push(partition);
              for (const known of state.all()) note(known);
            }
            resolve();
          }),
        ),
    );
    await Promise.all(reads);
    return answer;
  }

  #endHere(end: OpenTransaction & TransactionEnd): Promise<ErrorCode> {
    const log = this.#options.cluster.partitionByGroup(end.groupId);
    if (!(log instanceof Partition)) return Promise.resolve(ErrorCode.NOT_LEADER_OR_FOLLOWER);
    return new Promise((resolve) => log.endTransactions([end], resolve));
  }

  #ask<Request, Response>(
    broker: BrokerId,
    service: PeerService<Request, Response>,
    request: Request,
  ): Promise<Response | undefined> {
    return service.call(this.#options.raft, broker, request, TIMEOUT_MS).catch(() => undefined);
  }
}

function keyOf({ producerId, number }: Pick<TransactionIdentity, 'producerId' | 'number'>): string {
  return `${producerId}/${number}`;
}
