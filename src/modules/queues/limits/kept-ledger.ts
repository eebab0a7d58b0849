/** One group's ledger on its coordinator, for one term. */
import { ErrorCode } from '../../../kafka-protocol/error-codes.ts';
import type { Clock } from '../../../std/environment.ts';
import type { ShareGroups } from '../../groups/share/share-groups.ts';
import { UNKNOWN_TIME } from '../../groups/share/stored-ledger.ts';
import { Ledger } from './core/ledger.ts';

/** Two brokers compute the job clock from different heartbeats. */
const CLOCK_MARGIN_MS = 250;

export interface LedgerTime {
  readonly clock: Clock;
  readonly jobClockMs: () => number;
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
    const stored = groups.ledgers.get(groupId) ?? { atMs: UNKNOWN_TIME, starts: [], rows: [] };
    const elapsedMs = stored.atMs === UNKNOWN_TIME ? 0 : time.jobClockMs() - stored.atMs - CLOCK_MARGIN_MS;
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
    const { clock, jobClockMs } = this.#time;
    const { version } = this.ledger;
    const stored = { atMs: Math.max(jobClockMs(), UNKNOWN_TIME), ...this.ledger.contents(clock.monotonicMs()) };
    if ((await this.#groups.storeLedger(this.#groupId, stored)) !== ErrorCode.NONE) return false;
    this.#storedVersion = version;
    return true;
  }
}
