/**
 * Aborts a transaction for an operator who knows only one of its partitions. The coordinator decides, as for every
 * other end, so all partitions get the same marker. A partition does not know the transactional id, so all coordinators
 * are asked.
 */

import { definePeerService, json } from '../../broker/calls/peer-service.ts';
import type { Cluster } from '../../broker/cluster/cluster.ts';
import { ErrorCode } from '../../kafka-protocol/error-codes.ts';
import { TRANSACTION_STATE_TOPIC } from '../../kafka-protocol/internal-topics.ts';
import type { RaftGroups } from '../../raft/raft-group.ts';
import type { BrokerId } from '../../std/brands.ts';
import type { AbortOutcome, TransactionKey, TransactionShard } from './transaction-shard.ts';

export const ABORT_SERVICE = 'transactions.abort';
export const ABORT = definePeerService({
  name: ABORT_SERVICE,
  request: json<AbortRequest>(),
  response: json<readonly AbortOutcome[]>(),
});

const TIMEOUT_MS = 10_000;

interface AbortRequest extends TransactionKey {
  /** The partitions of `__transaction_state` that the receiver is thought to lead. */
  readonly shards: readonly number[];
}

export interface ForcedAbortsOptions {
  readonly cluster: Pick<Cluster, 'image' | 'routes'>;
  readonly raft: Pick<RaftGroups, 'serve'>;
  readonly shards: ReadonlyMap<number, Pick<TransactionShard, 'forceAbort'>>;
}

export class ForcedAborts {
  readonly #options: ForcedAbortsOptions;

  constructor(options: ForcedAbortsOptions) {
    this.#options = options;
    ABORT.serve(options.raft, (request) => Promise.all(request.shards.map((shard) => this.#abortHere(shard, request))));
  }

  /** NONE once the abort is durable. Java's client retries REPLICA_NOT_AVAILABLE, but no coordinator error. */
  async abort({ producerId, number }: TransactionKey): Promise<ErrorCode> {
    const { cluster } = this.#options;
    const placements = cluster.image.topics.get(TRANSACTION_STATE_TOPIC)?.partitions ?? [];
    const asked = Array.from(
      Map.groupBy(placements, ({ groupId }) => cluster.routes.leaderOf(groupId)?.leader),
      ([broker, led]) => this.#ask(broker, { producerId, number, shards: led.map(({ partition }) => partition) }),
    );
    const outcomes = new Set((await Promise.all(asked)).flat());
    if (outcomes.has('aborted')) return ErrorCode.NONE;
    if (outcomes.has('tooLate')) return ErrorCode.INVALID_TXN_STATE;
    // If no coordinator knows it, it may have been committed. Only a recovery leaves that open, and ends it too.
    return outcomes.has('unavailable') ? ErrorCode.REPLICA_NOT_AVAILABLE : ErrorCode.INVALID_TXN_STATE;
  }

  async #ask(broker: BrokerId | undefined, request: AbortRequest): Promise<readonly AbortOutcome[]> {
    const { cluster } = this.#options;
    if (broker === undefined) return ['unavailable'];
    return ABORT.call(cluster.routes, broker, request, TIMEOUT_MS).catch(() => ['unavailable']);
  }

  #abortHere(partition: number, transaction: TransactionKey): Promise<AbortOutcome> {
    const shard = this.#options.shards.get(partition);
    return new Promise((resolve) =>
      shard === undefined ? resolve('unavailable') : shard.forceAbort(transaction, resolve),
    );
  }
}
