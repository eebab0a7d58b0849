/** One group's ledger on its coordinator, for one term. */
import { ErrorCode } from '../../../kafka-protocol/error-codes.ts';
import type { Clock } from '../../../std/environment.ts';
import type { ShareGroups } from '../../groups/share/share-groups.ts';
import { Ledger } from './core/ledger.ts';

/** The job clocks of two brokers differ while they hear different voters. A failover delays jobs by this much at most. */
const CLOCK_MARGIN_MS = 5000;

export interface LedgerTime {
  readonly clock: Clock;
  /** If these two are wrong, the first tends to be early and the second late. */
  readonly jobClockMs: () => number;
  readonly stampMs: () => number;
}

export class KeptLedger {
  readonly ledger: Ledger;
  readonly #groupId: string;
  readonly #groups: ShareGroups;
  readonly #time: LedgerTime;
  readonly #tenure: number;
  #storedVersion = 0;
  #write: Promise<boolean> | undefined;

  /** Continues the ledger of the previous coordinator. */
  constructor(groupId: string, groups: ShareGroups, time: LedgerTime) {
    const stored = groups.ledgers.get(groupId) ?? { atMs: 0, starts: [], rows: [] };
    const elapsedMs = time.jobClockMs() - stored.atMs - CLOCK_MARGIN_MS;
    this.ledger = new Ledger(stored, time.clock.monotonicMs(), Math.max(0, elapsedMs));
    this.#groupId = groupId;
    this.#groups = groups;
    this.#time = time;
    this.#tenure = groups.tenure;
  }

  /** False for good once another broker may have been the coordinator. */
  isCurrentIn(groups: ShareGroups): boolean {
    return groups === this.#groups && groups.tenure === this.#tenure;
  }

  /** Resolves with true once all changes so far are committed. Those that are made during a write share the next one. */
  async store(): Promise<boolean> {
    const { version } = this.ledger;
    while (this.#storedVersion < version) {
      this.#write ??= this.#writeNow().finally(() => {
        this.#write = undefined;
      });
      if (!(await this.#write)) return false;
    }
    return true;
  }

  async #writeNow(): Promise<boolean> {
    if (!this.isCurrentIn(this.#groups)) return false;
    const { clock, jobClockMs, stampMs } = this.#time;
    const { version } = this.ledger;
    const atMs = Math.ceil(Math.max(jobClockMs(), stampMs()));
    const stored = { atMs, ...this.ledger.contents(clock.monotonicMs()) };
    if ((await this.#groups.storeLedger(this.#groupId, stored)) !== ErrorCode.NONE) return false;
    this.#storedVersion = version;
    return true;
  }
}
