/** The requests for permits of all limited groups in the partitions that this broker leads. */
import type { SharePartition } from '../share-partition.ts';
import { PermitRequests, type RequestsHost } from './permit-requests.ts';

export class LedPermits {
  readonly #host: RequestsHost;
  readonly #byGroup = new Map<string, PermitRequests>();
  #sequence = 0;

  constructor(options: Omit<RequestsHost, 'nextSequence' | 'onUnused'>) {
    this.#host = {
      ...options,
      nextSequence: () => ++this.#sequence,
      onUnused: (groupId) => this.#byGroup.delete(groupId),
    };
  }

  /** Some coordinator has not heard of all that has happened here. */
  get hasNews(): boolean {
    return [...this.#byGroup.values()].some(({ hasNews }) => hasNews);
  }

  /** Undefined if the group has no limits. */
  of(groupId: string): PermitRequests | undefined {
    return this.#byGroup.get(groupId);
  }

  /** To be called when the partition's jobs, locks or configs may have changed, and when it is closed. */
  review(share: SharePartition): void {
    const { groupId } = share.host;
    if (share.permits.areNeeded) {
      if (!this.#byGroup.has(groupId)) this.#byGroup.set(groupId, new PermitRequests(groupId, this.#host));
      this.of(groupId)!.add(share);
    }
    this.of(groupId)?.review();
  }

  /** For a test that has skipped time. */
  nudgeAll(): void {
    for (const requests of this.#byGroup.values()) requests.nudge();
  }

  /** To be called when coordinators may have moved. */
  reviewAll(): void {
    for (const requests of this.#byGroup.values()) requests.review();
  }
}
