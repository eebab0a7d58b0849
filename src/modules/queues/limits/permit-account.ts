import type { SharePartition } from '../share-partition.ts';
import type { WaitingFetch } from '../waiting-fetches.ts';
import type { PartitionReport } from './core/types.ts';
import { PERMIT_TIMEOUT_MS } from './permit-calls.ts';

/** How long permits wait for a fetch. A worker that was told of them needs a round trip. */
const HOLD_MS = 100;

type Usage = Pick<PartitionReport, 'running' | 'held' | 'started'>;

/** What the ledger knows of one partition on this leader, and what it has yet to be told. */
export class PermitAccount {
  readonly share: SharePartition;
  readonly #session: number;
  /** The ledger's row. It is undefined before the first response, and after a request without one. */
  #known: Usage | undefined;
  #confirmed: number;
  #heldUntilMs = 0;

  constructor(share: SharePartition, session: number) {
    this.share = share;
    this.#session = session;
    this.#confirmed = share.permits.started;
    share.permits.dropUnused();
  }

  get hasNews(): boolean {
    if (this.share.permits.hasRefund) return true;
    const { running, held, started } = this.#usage;
    return running !== this.#known?.running || held !== this.#known.held || started !== this.#known.started;
  }

  /** The ledger would drop its row if it heard nothing for long. */
  get isBusy(): boolean {
    const { running, held } = this.#usage;
    return running + held > 0;
  }

  /** When its unused permits go back. */
  get returnsAtMs(): number {
    return this.share.permits.unused > 0 ? this.#heldUntilMs : Number.POSITIVE_INFINITY;
  }

  wantedBy(fetches: readonly WaitingFetch[]): number {
    const { share } = this;
    if (share.permits.isPaused) return 0;
    let slots = 0;
    let jobs = 0;
    for (const fetch of fetches) {
      const ready = fetch.readyIn(share);
      slots += Math.min(fetch.slots, ready);
      jobs = Math.max(jobs, ready);
    }
    return Math.max(0, Math.min(slots, jobs) - share.permits.unused);
  }

  /** To be called when the report is sent. */
  report(wanted: number): PartitionReport {
    const { topicId, partition, leaderEpoch } = this.share.host.log;
    this.#known = undefined;
    return {
      topicId,
      partition,
      leaderEpoch,
      session: this.#session,
      ...this.#usage,
      confirmed: this.#confirmed,
      wanted,
      refunded: this.share.permits.takeRefund(),
    };
  }

  confirm({ running, held, started }: PartitionReport, permits: number, sentMs: number): void {
    const { share } = this;
    this.#known = { running, held: held + permits, started };
    this.#confirmed = started;
    if (permits === 0 || !share.host.isCurrent()) return;
    this.#heldUntilMs = share.host.clock.monotonicMs() + HOLD_MS;
    share.permits.add(permits, sentMs + PERMIT_TIMEOUT_MS);
    share.review();
  }

  /** Locks matter only to a limit on concurrency. Without one, the end of a job needs no report. */
  get #usage(): Usage {
    const { host, permits, lockedCount, inDeliveryCount } = this.share;
    const running = host.configs()['share.max.record.locks'] > 0 ? lockedCount : 0;
    return { running, held: permits.unused + inDeliveryCount, started: permits.started };
  }
}
