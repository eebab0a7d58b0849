import type { Canary } from './canaries.ts';

const SHARES = 'src/broker/partition/shares';

export const DEAD_JOB_CANARIES: readonly Canary[] = [
  {
    name: 'retry-repeated',
    bug: 'A request that is repeated after a failover retries a dead job again',
    harness: 'story',
    story: 'retryHappensOnce',
    file: `${SHARES}/letter-marks.ts`,
    find: "return this.handlingOf(letter) === (how === 'copied' ? 'resent' : undefined);",
    replace: 'return true;',
  },
  {
    name: 'second-death-hidden',
    bug: 'The letter of a job that dies again after a retry counts as handled',
    harness: 'story',
    story: 'retryHappensOnce',
    file: 'src/modules/queues/dead-letters/compose-letters.ts',
    find: "state.marks.roundOf(offset) || ''",
    replace: "''",
  },
  {
    name: 'marked-before-archiving',
    bug: 'A letter is marked before its job is archived, so its duplicate is a new dead job',
    harness: 'story',
    story: 'discardAwaitsArchiving',
    file: `${SHARES}/share-state.ts`,
    find: 'awaitsLetter(this.unfinished.at(offset))',
    replace: 'false',
  },
  {
    name: 'retried-job-without-key',
    bug: 'A retried job of an ordered group runs beside the job that holds its key',
    harness: 'story',
    story: 'retriedJobTakesItsKey',
    file: 'src/modules/queues/share-partition.ts',
    find: 'if (this.scheduler === undefined) return this.#load(ranges);',
    replace: 'if (ranges.length > 0) return this.#load(ranges);',
  },
  {
    name: 'retried-job-left-to-block',
    bug: 'A leader leaves a retried job to the block that had it at the takeover, so it never runs',
    harness: 'story',
    story: 'retriedJobHasLeftItsBlock',
    file: 'src/modules/queues/scheduler/core/takeover.ts',
    find: 'this.#blocks.take(range);',
    replace: '',
  },
  {
    name: 'resend-ignores-late-retry',
    bug: 'A resend sends a job that was retried after it had checked the marks',
    harness: 'story',
    story: 'retryRacesResend',
    file: 'src/client/operations/dead-letters/resend.ts',
    find: '(handled.has(letter) ? [] : record)',
    replace: 'record',
  },
  {
    name: 'marks-not-stored',
    bug: "A partition's checkpoints lack the marks of dead letters",
    harness: 'story',
    story: 'marksAfterRestore',
    file: `${SHARES}/partition-shares.ts`,
    find: 'state.marks = new LetterMarks(ranges);',
    replace: '',
  },
];
