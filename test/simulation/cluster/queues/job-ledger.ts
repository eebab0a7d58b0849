/** What the share group has done with each record of one partition, by its log and by what the members saw. */
import { isStandIn } from '../../../../src/broker/partition/shares/letter-marks.ts';
import { spanOf } from '../../../../src/broker/partition/shares/offset-ranges.ts';
import type { Settlement, ShareOutcome } from '../../../../src/broker/partition/shares/settlement.ts';
import type { ShareState } from '../../../../src/broker/partition/shares/share-state.ts';
import type { Handling } from '../../../../src/kafka-protocol/jobs-api.ts';
import type { LogRecord } from '../../../../src/kafka-protocol/records.ts';
import { KeyedHistory } from '../combined/keyed-history.ts';
import { type BrokerClocks, DAY_MS } from './broker-clocks.ts';
import { JobTimetable } from './job-timetable.ts';
import type { AcknowledgeType, Job } from './member-session.ts';
import type { QueueRules } from './queue-plan.ts';

/** When an entry was first applied. */
export interface Moment {
  readonly index: number;
  readonly term: number;
  /** By the leader's clock. */
  readonly atMs: number;
  /** The end offsets of all watched partitions, by name. */
  readonly ends: ReadonlyMap<string, number>;
}

export type Position = Pick<Moment, 'index' | 'term'>;

const FINISHED: readonly (ShareOutcome | undefined)[] = ['accepted', 'skipped', 'archived'];
const DEAD: readonly (ShareOutcome | undefined)[] = ['rejected', 'exhausted'];
const DUE_KEPT_MS = 7 * DAY_MS;

/** The methods that return a string describe a violation with it. */
export class JobLedger {
  readonly history = new KeyedHistory();
  readonly timetable = new JobTimetable();
  /** The last entry that any replica has applied, and the log's offsets after it. */
  position: Position = { index: 0, term: 0 };
  log = { start: 0, stable: 0, end: 0 };
  /** Undefined until the group has started. All records below it are finished. */
  #startOffset: number | undefined;
  readonly #rules: () => QueueRules;
  readonly #clocks: BrokerClocks;
  readonly #settled = new Map<number, Settlement & Moment>();
  /** `offset type` for each acknowledgement that a member has sent. */
  readonly #sent = new Set<string>();
  /** `offset attempt term retriedAt` */
  readonly #locks = new Set<string>();
  /** The leases whose members have closed their sessions. */
  readonly #givenUp = new WeakSet<Settlement>();
  readonly #letters = new Set<number>();
  /** How many letters of each job have been marked. */
  readonly #rounds = new Map<number, number>();
  /** The index of the entry that has last retried each job. Reports from before it are about an earlier round. */
  readonly #retriedAt = new Map<number, number>();

  /** The index of the entry that has cancelled each job. */
  readonly #cancelledAt = new Map<number, number>();
  /** `offset attempt` for each lease that was stored after its job's cancellation. */
  readonly #voidLeases = new Set<string>();
  /** The job that each successor must wait for. */
  readonly predecessors = new Map<number, number>();

  constructor(rules: () => QueueRules, clocks: BrokerClocks) {
    this.#clocks = clocks;
    this.#rules = rules;
  }

  get startOffset(): number | undefined {
    while (this.#startOffset !== undefined && this.#isFinished(this.#startOffset)) this.#startOffset++;
    return this.#startOffset;
  }

  /** The first unfinished record that is due by this time. It is -1 if the group has not started. */
  firstDue(timeMs: number): number | undefined {
    if (this.startOffset === undefined) return -1;
    const end = this.#rules().readsCommitted ? this.log.stable : this.log.end;
    for (let offset = this.startOffset; offset < end; offset++)
      if (!this.#isFinished(offset) && (this.timetable.runAtMs.get(offset) ?? 0) <= timeMs) return offset;
    return undefined;
  }

  restart(offset: number | undefined): void {
    this.#startOffset = offset;
    for (const each of [this.#settled, this.#sent, this.#locks, this.#letters]) each.clear();
  }

  cancel(offset: number): void {
    if (!this.isCancelled(offset)) this.#cancelledAt.set(offset, this.position.index);
  }

  isCancelled(offset: number): boolean {
    return this.#cancelledAt.has(offset);
  }

  isLeased(offset: number): boolean {
    return this.#settled.get(offset)?.outcome === 'leased';
  }

  isDead(offset: number): boolean {
    return DEAD.includes(this.#settled.get(offset)?.outcome);
  }

  settle(offset: number, next: Settlement & Moment, hasSteadyClocks: boolean): string | undefined {
    const { attempts, backoffMs, deadLetters } = this.#rules();
    const { outcome, deliveries } = next;
    const last = this.#settled.get(offset);
    if (this.#isTrimmed(offset)) return undefined;
    this.#settled.set(offset, next);
    if (outcome === 'skipped' && this.isCancelled(offset) && !FINISHED.includes(last?.outcome)) return undefined;
    if (FINISHED.includes(last?.outcome) || DEAD.includes(last?.outcome) !== (outcome === 'archived'))
      return `is ${outcome} after it was ${last?.outcome ?? 'new'}`;
    if (outcome === 'skipped') return this.#mayLack(offset) ? undefined : 'is skipped';
    if (outcome === 'archived')
      return deadLetters === 'none' || this.#letters.has(offset) ? undefined : 'is archived without a dead letter';
    const wasLeased = last?.outcome === 'leased';
    if (outcome === (wasLeased ? 'leased' : 'returned')) return `is ${outcome} after it was ${last?.outcome ?? 'new'}`;
    if (deliveries !== (last?.deliveries ?? 0) + Number(!wasLeased) - Number(outcome === 'returned'))
      return `is ${outcome} with ${deliveries} attempts after ${last?.deliveries ?? 0}`;
    if (hasSteadyClocks && last?.term === next.term && !wasLeased) {
      const delayMs = last.details.delayMs >= 0 ? last.details.delayMs : backoffMs * 2 ** (deliveries - 2);
      if (delayMs > 0 && next.atMs - last.atMs < delayMs)
        return `has attempt ${deliveries} only ${next.atMs - last.atMs} ms after the one before`;
    }
    if (outcome === 'leased' && this.isCancelled(offset)) this.#voidLeases.add(`${offset} ${deliveries}`);
    if (outcome === 'leased')
      return this.#checkTime(offset) ?? this.#checkKey(offset, last === undefined) ?? this.#checkPredecessor(offset);
    if (outcome === 'returned') {
      // A group that starts again inherits its leases, even within a term. One that then ends costs no attempt.
      const hasExpired = last!.details.delayMs >= 0 && next.atMs - last!.atMs >= last!.details.delayMs;
      if (hasExpired || this.#givenUp.has(last!))
        this.#locks.delete(`${offset} ${deliveries + 1} ${next.term} ${this.#retriedAt.get(offset) ?? 0}`);
      return undefined;
    }
    if (outcome === 'accepted' || outcome === 'rejected') {
      const isAskedFor = this.#sent.has(`${offset} ${outcome === 'accepted' ? 'accept' : 'reject'}`);
      return isAskedFor ? undefined : `is ${outcome}, but not by a member`;
    }
    const expected = deliveries < attempts ? 'released' : 'exhausted';
    return outcome === expected ? undefined : `is ${outcome} after ${deliveries} of ${attempts} attempts`;
  }

  giveUp(memberId: string): void {
    for (const each of this.#settled.values())
      if (each.outcome === 'leased' && each.details.memberId === memberId) this.#givenUp.add(each);
  }

  /** A retried job is new again. The deletion of its record takes the mark back, which this does not follow. */
  mark(offset: number, round: number, how: Handling): string | undefined {
    const outcome = this.#settled.get(offset)?.outcome;
    if (how === 'copied' || isStandIn({ offset }) || (offset < this.log.start && how !== 'retried')) return undefined;
    if (round !== (this.#rounds.get(offset) ?? 0)) return `is ${how}, but its letter of round ${round} is not open`;
    if (outcome !== 'archived') return `is ${how} while it is ${outcome ?? 'new'}`;
    this.#rounds.set(offset, round + 1);
    if (how !== 'retried') return undefined;
    this.#retriedAt.set(offset, this.position.index);
    this.#settled.delete(offset);
    this.#letters.delete(offset);
    this.#startOffset = Math.min(this.#startOffset ?? offset, offset);
    return offset < this.log.start ? 'is retried after it was deleted' : undefined;
  }

  addLetter(offset: number, letter: LogRecord, round: number): string | undefined {
    const outcome = this.#settled.get(offset)?.outcome;
    const rounds = this.#rounds.get(offset) ?? 0;
    // A write that has timed out can arrive late.
    if (round < rounds) return undefined;
    if (round > rounds) return `gets a dead letter of round ${round} after ${rounds} marks`;
    this.#letters.add(offset);
    if (outcome !== 'archived' && !DEAD.includes(outcome)) return `gets a dead letter, but is ${outcome ?? 'new'}`;
    const mayBeEmpty = this.#rules().deadLetters !== 'copies' || offset < this.log.start || this.#mayLack(offset);
    if (mayBeEmpty && letter.value === null) return undefined;
    return this.history.flawOfRecords([{ ...letter, offset }]) && 'gets a dead letter with other content';
  }

  /** `asked` is where the log was when the member sent its fetch. */
  deliver({ offset, attempt, record }: Job, asked: Position): string | undefined {
    const last = this.#settled.get(offset);
    const retriedAt = this.#retriedAt.get(offset) ?? 0;
    if (asked.index >= (this.#cancelledAt.get(offset) ?? Infinity)) return 'is delivered after it was cancelled';
    if (asked.index < retriedAt) return undefined;
    if (last !== undefined && last.index <= asked.index && [...FINISHED, ...DEAD].includes(last.outcome))
      return `is delivered after it was ${last.outcome}`;
    if (asked.term === this.position.term) {
      const lock = `${offset} ${attempt} ${asked.term} ${retriedAt}`;
      const isEarly = !FINISHED.includes(last?.outcome) && attempt > (last?.deliveries ?? 0) + 1;
      if (this.#locks.has(lock) || isEarly) return `has two lock holders in term ${asked.term}`;
      this.#locks.add(lock);
    }
    const problem = this.#checkTime(offset);
    if (problem !== undefined) return problem;
    if (this.#rules().ordersByKey && last === undefined) return 'is delivered to an ordered group without a lease';
    if (record === undefined) return this.#mayLack(offset) ? undefined : 'is acquired, but missing in the response';
    if (this.history.flawOfRecords([record]) !== undefined) return 'is delivered with other content than the log has';
    return this.history.has(offset, this.#rules().readsCommitted) ? undefined : 'is delivered, but not committed';
  }

  /** A production worker starts the job. */
  run(offset: number, attempt: number): string | undefined {
    if (this.#voidLeases.has(`${offset} ${attempt}`)) return 'is run after it was cancelled';
    return this.history.has(offset, this.#rules().readsCommitted) ? undefined : 'is run, but not committed';
  }

  send(offset: number, type: AcknowledgeType): void {
    this.#sent.add(`${offset} ${type}`);
  }

  confirm(offset: number, type: AcknowledgeType): string | undefined {
    if (type === 'release' || type === 'renew') return undefined;
    // The broker passes over deleted records, even those that still wait for their dead letters.
    if (offset < this.log.start || this.#isFinished(offset)) return undefined;
    const isStored =
      type === 'reject' && (this.#settled.get(offset)?.outcome === 'rejected' || this.#retriedAt.has(offset));
    return isStored ? undefined : `has a successful ${type} that no replica has applied`;
  }

  /** Retention is about to delete the record. */
  expire(offset: number): string | undefined {
    const runAtMs = this.timetable.runAtMs.get(offset);
    if (runAtMs === undefined || !this.history.has(offset, true)) return undefined;
    // The deletion may have been proposed before the retry.
    const keptMs = this.isOwed(offset) && !this.#retriedAt.has(offset) ? DUE_KEPT_MS : 0;
    return this.#clocks.latestMs < runAtMs + keptMs ? 'is a delayed job that retention deletes too soon' : undefined;
  }

  /** An unfinished delayed job that a copy of the group's state would never deliver. A retried one may still be dead there. */
  lostIn(state: ShareState, logStartOffset: number): number | undefined {
    for (const offset of this.timetable.runAtMs.keys()) {
      if (offset < logStartOffset || !this.isOwed(offset) || this.#isOwedIn(state, offset)) continue;
      if (state.marks.roundOf(offset) >= (this.#rounds.get(offset) ?? 0)) return offset;
    }
    return undefined;
  }

  /** The latest acceptance or archiving that a copy of the group's state reflects. */
  lastFinishedIn(state: ShareState, logStartOffset: number): (Settlement & Moment) | undefined {
    let latest: (Settlement & Moment) | undefined;
    for (const [from, each] of this.#settled) {
      if (from < logStartOffset || this.#isOwedIn(state, from)) continue;
      if (this.#retriedAt.has(from) && state.marks.roundOf(from) < this.#rounds.get(from)!) continue;
      if (['accepted', 'archived'].includes(each.outcome) && each.index > (latest?.index ?? 0)) latest = each;
    }
    return latest;
  }

  #checkTime(offset: number): string | undefined {
    const runAtMs = this.timetable.runAtMs.get(offset);
    const earlyMs = runAtMs === undefined ? 0 : runAtMs - this.#clocks.latestMs;
    return earlyMs > 0 ? `is delivered ${earlyMs} ms early` : undefined;
  }

  #checkKey(offset: number, isFirstLease: boolean): string | undefined {
    // Replicas compact at different times, so a replaced job can return with the next leader.
    if (!this.#rules().ordersByKey || (!isFirstLease && this.#mayLack(offset))) return undefined;
    for (const other of this.timetable.othersWithKeyOf(offset)) {
      const outcome = this.#settled.get(other)?.outcome;
      if (outcome === 'leased') return `starts while offset ${other} of its key runs`;
      if (!this.isOwed(other) || DEAD.includes(outcome) || this.isCancelled(other)) continue;
      // A retried job takes its place only once the leader has read its key.
      const mustPrecede = isFirstLease && !this.#retriedAt.has(other) && this.timetable.mustPrecede(other, offset);
      const isAhead = outcome !== undefined || mustPrecede;
      if (isAhead && !this.#mayLack(other)) return `starts before offset ${other} of its key has ended`;
    }
    return undefined;
  }

  /** A cancelled successor is not delivered, and a retry starts a job's life again. */
  #checkPredecessor(offset: number): string | undefined {
    const earlier = this.predecessors.get(offset);
    if (earlier === undefined || this.isCancelled(offset) || this.#retriedAt.has(earlier)) return undefined;
    const hasEnded = !this.isOwed(earlier) || this.isDead(earlier) || !this.#settled.has(earlier);
    return hasEnded ? undefined : `starts before offset ${earlier} with its id has ended`;
  }

  isOwed(offset: number): boolean {
    return offset >= (this.#startOffset ?? 0) && !this.#isFinished(offset);
  }

  #isOwedIn({ nextOffset, unfinished, blocks }: ShareState, offset: number): boolean {
    if (offset >= nextOffset || unfinished.overlaps(spanOf(offset))) return true;
    const runAtMs = this.timetable.runAtMs.get(offset);
    const first = blocks.within(spanOf(offset))[0]?.value.first;
    return runAtMs !== undefined && first !== undefined && (runAtMs - first.runAtMs || offset - first.offset) >= 0;
  }

  #mayLack(offset: number): boolean {
    const { readsCommitted } = this.#rules();
    return !this.history.has(offset, readsCommitted && offset < this.log.stable) || this.history.mayBeGone(offset);
  }

  #isTrimmed(offset: number): boolean {
    const outcome = this.#settled.get(offset)?.outcome;
    return offset < this.log.start && outcome !== 'leased' && !DEAD.includes(outcome);
  }

  #isFinished(offset: number): boolean {
    return this.#isTrimmed(offset) || FINISHED.includes(this.#settled.get(offset)?.outcome);
  }
}
