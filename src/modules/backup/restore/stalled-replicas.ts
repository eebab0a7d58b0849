/** This broker's replicas that cannot be restored, because an object of their backup is missing or corrupt. */

import type { StalledReplica } from '../../../admin-api/restore.ts';
import type { RestoredReplica } from '../../../broker/replicas/partition-hooks.ts';
import { nameOf, type PartitionId } from '../../bucket/backup-keys.ts';

export class StalledReplicas {
  readonly #replicas: () => Iterable<RestoredReplica>;
  /** The last damage that each partition has met. */
  readonly #damage = new Map<string, Pick<StalledReplica, 'to' | 'problem'>>();

  constructor(replicas: () => Iterable<RestoredReplica>) {
    this.#replicas = replicas;
  }

  note(partition: PartitionId, problem: string, to?: number): void {
    this.#damage.set(nameOf(partition), { to, problem });
  }

  /** Forgets damage that its replica has got past. */
  list(): StalledReplica[] {
    if (this.#damage.size === 0) return [];
    const stalled: StalledReplica[] = [];
    for (const { topicId, partition, stateMachine } of this.#replicas()) {
      const damage = this.#damage.get(nameOf({ topicId, partition }));
      if (damage === undefined) continue;
      const { log, isFilled } = stateMachine;
      const { to } = damage;
      const isNeeded = to === undefined ? !isFilled : log.commonStartOffset < to && to <= log.localStartOffset;
      if (isNeeded) stalled.push({ topicId, partition, from: log.startOffset, ...damage });
    }
    this.#damage.clear();
    for (const each of stalled) this.note(each, each.problem, each.to);
    return stalled;
  }
}
