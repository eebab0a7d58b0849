/** Marks dead letters as handled, and retries or copies their jobs. */
import { fullest, LimitMeter } from '../../../broker/limits/limit-meter.ts';
import { MARK_RANGES_MAX } from '../../../broker/partition/shares/letter-marks.ts';
import type { MarkedLetter } from '../../../broker/partition/shares/share-state.ts';
import { shortened } from '../../../broker/security/shortened.ts';
import { ErrorCode } from '../../../kafka-protocol/error-codes.ts';
import type { Handling, JobsRequest, MarkOutcome } from '../../../kafka-protocol/jobs-api.ts';
import type { Clock } from '../../../std/environment.ts';
import type { SharePartition } from '../share-partition.ts';
import { subjectOf } from '../share-usage.ts';
import { changeShare } from '../start-share.ts';
import { batchOfCopies, judgeCopy } from './copy-batch.ts';
import { type FoundLetter, findRecords, judge } from './judge-letter.ts';
import { HANDLED_LETTERS } from './mark-limits.ts';

/** A mark is later than its letter, unless the leaders' clocks differ. */
const FORGET_MARGIN_MS = 3_600_000;
/** Retried jobs may fill this part of the limit on waiting records. At the limit, new jobs would have to wait. */
const WAITING_SHARE = 1 / 2;

export interface Marking extends Pick<JobsRequest, 'action' | 'how' | 'letters' | 'records' | 'isDryRun' | 'isForced'> {
  /** Whether the feature level allows marks for letters whose records were replaced. */
  readonly hasStandIns: boolean;
}

/** The outcomes are for the first letters, and at least for one. Undefined if the request must be repeated. */
type Outcomes = Promise<MarkOutcome[] | undefined>;

export class LetterMarker {
  readonly limit: LimitMeter;
  /** Each partition has one request at a time, so that requests cannot use the same room. */
  readonly #turns = new WeakMap<SharePartition, Promise<unknown>>();

  constructor(clock: Clock, shares: () => readonly SharePartition[]) {
    const usageOf = (share: SharePartition) => ({
      used: share.host.state.marks.rangeCount,
      max: MARK_RANGES_MAX,
      subject: subjectOf(share),
    });
    this.limit = new LimitMeter(HANDLED_LETTERS, clock, () => fullest(shares().map(usageOf)));
  }

  /** Serves the actions `mark`, `copy` and `reopen`. */
  change(share: SharePartition, marking: Marking): Outcomes {
    const turn = (this.#turns.get(share) ?? Promise.resolve()).then(() => this.#change(share, marking));
    this.#turns.set(share, turn);
    return turn;
  }

  forget({ host: { log, groupId, state, stampMs } }: SharePartition, oldestLetterMs: number): Promise<ErrorCode> {
    const beforeMs = Math.floor(Math.min(oldestLetterMs, stampMs()) - FORGET_MARGIN_MS);
    if (state.marksBefore(beforeMs).length === 0) return Promise.resolve(ErrorCode.NONE);
    return changeShare(log, { kind: 'forgetMarks', groupId, beforeMs });
  }

  async #change(share: SharePartition, marking: Marking): Outcomes {
    const { action, letters, isDryRun } = marking;
    const found = await findRecords(share, letters);
    if (!share.host.isCurrent()) return undefined;
    if (action === 'reopen') return reopen(share, found);
    const outcomes = await (action === 'copy' ? copy : mark)(share, found, marking);
    if (!isDryRun && outcomes?.includes('tooManyMarks')) this.limit.rejected(`group ${shortened(share.host.groupId)}`);
    return outcomes;
  }
}

async function mark(share: SharePartition, found: readonly FoundLetter[], marking: Marking): Outcomes {
  const how = marking.how as Handling;
  const room = how === 'retried' ? WAITING_SHARE * share.waitingMax - share.unfinishedCount : Infinity;
  const accepted: MarkedLetter[] = [];
  const outcomes = found.map((each): MarkOutcome => {
    const outcome = each.record === 'replaced' && !marking.hasStandIns ? 'replaced' : judge(share, each, how);
    if (outcome !== 'accepted') return outcome;
    if (accepted.length >= room) return 'tooManyWaiting';
    accepted.push(each.letter);
    return outcome;
  });
  if (marking.isDryRun || accepted.length === 0) return outcomes;
  return (await share.mark(how, accepted)) === ErrorCode.NONE ? outcomes : undefined;
}

async function copy(share: SharePartition, found: readonly FoundLetter[], marking: Marking): Outcomes {
  const { host } = share;
  const { records, isForced, isDryRun } = marking;
  const outcomes = found.map((each, at) => {
    const outcome = judge(share, each, 'resent');
    return outcome === 'accepted' ? judgeCopy(host, records[at]!, isForced) : outcome;
  });
  const isAccepted = (_: unknown, at: number): boolean => outcomes[at] === 'accepted';
  const letters = found.filter(isAccepted).map(({ letter }) => letter);
  if (letters.length === 0) return outcomes;
  const batch = batchOfCopies(host, records.filter(isAccepted));
  if (batch === undefined && letters.length > 1) return copy(share, found.slice(0, found.length / 2), marking);
  if (batch === undefined) return outcomes.map((outcome) => (outcome === 'accepted' ? 'tooLarge' : outcome));
  if (isDryRun) return outcomes;
  const change = { kind: 'copy', groupId: host.groupId, letters, atMs: host.stampMs(), batch } as const;
  return (await host.log.proposeLetterChange(change)) === ErrorCode.NONE ? outcomes : undefined;
}

async function reopen({ host: { log, groupId } }: SharePartition, found: readonly FoundLetter[]): Outcomes {
  const letters = found.map(({ letter }) => letter);
  const errorCode = await log.proposeLetterChange({ kind: 'reopen', groupId, letters });
  return errorCode === ErrorCode.NONE ? letters.map(() => 'accepted') : undefined;
}
