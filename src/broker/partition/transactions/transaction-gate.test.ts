import { beforeEach, describe, expect, it } from 'vitest';
import { FakeRaftGroup } from '../../../../test/support/fake-raft-group.ts';
import { openTestPartition } from '../../../../test/support/open-test-partition.ts';
import { PartitionFixture, testBatch } from '../../../../test/support/partition-fixture.ts';
import { ErrorCode } from '../../../kafka-protocol/error-codes.ts';
import type { TopicSettings } from '../../config/topic-settings.ts';
import type { Partition } from '../partition.ts';
import type { ProduceResult } from '../partition-log.ts';
import type { TransactionLookup, TransactionLookupResult } from '../transaction.ts';

const { NONE, INVALID_PRODUCER_EPOCH, INVALID_TXN_STATE, NOT_ENOUGH_REPLICAS, NOT_LEADER_OR_FOLLOWER } = ErrorCode;

let fixture: PartitionFixture;
let group: FakeRaftGroup;
let partition: Partition;
/** Coordinator requests that the test has yet to answer. */
let questions: { question: TransactionLookup; answer: (answer: TransactionLookupResult) => void }[];

beforeEach(async () => {
  fixture = new PartitionFixture();
  await fixture.start();
  group = new FakeRaftGroup(fixture.stateMachine);
  questions = [];
  const settings = {
    maxMessageBytes: 30_000_000,
    timestampType: 'CreateTime',
    timestampBeforeMaxMs: Number.MAX_SAFE_INTEGER,
    timestampAfterMaxMs: Number.MAX_SAFE_INTEGER,
    cleanupPolicy: 'delete',
    minInsyncReplicas: 1,
  } as TopicSettings;
  partition = openTestPartition(fixture, {
    group,
    settings: () => settings,
    askTransaction: (question, answer) => questions.push({ question, answer }),
  });
});

interface Sent {
  readonly producerId?: number;
  readonly epoch?: number;
  readonly sequence?: number;
  readonly apiVersion?: number;
  readonly valueBytes?: number;
  readonly isTransactional?: boolean;
  readonly waitingSinceMs?: number;
}

/** The result gets its offset or error code when the response arrives. */
function send(sent: Sent = {}): { code?: number; offset?: number } {
  const { producerId = 1, epoch = 0, sequence = 0, apiVersion = 11, valueBytes = 20, isTransactional = true } = sent;
  const identity = isTransactional ? { producerId, producerEpoch: epoch, baseSequence: sequence } : {};
  const records = testBatch({ valueBytes, options: { ...identity, isTransactional } });
  const answer: { code?: number; offset?: number } = {};
  const options = { acks: -1, timeoutMs: 30_000, apiVersion, transactionalId: `t${producerId}` } as const;
  partition.produce(
    records,
    { ...options, waitingSinceMs: sent.waitingSinceMs },
    ({ errorCode, baseOffset }: ProduceResult) => {
      expect(answer).toEqual({});
      if (errorCode === NONE) answer.offset = baseOffset;
      else answer.code = errorCode;
    },
  );
  return answer;
}

async function commit(): Promise<void> {
  await fixture.time.runFor(0);
  group.commit();
}

async function end(number: number, producerEpoch = 0, isCommitted = true): Promise<void> {
  let code: number | undefined;
  const decided = { producerId: 1, producerEpoch, number, isCommitted, coordinatorTerm: 1 };
  partition.endTransactions([decided], (errorCode) => {
    code = errorCode;
  });
  group.commit();
  expect(code).toBe(NONE);
}

describe('a batch of a transaction', () => {
  it.each(['in its connection', 'for the coordinator'])(
    'stays out of the next transaction if its own was aborted while it waited %s',
    async (where) => {
      const waitingSinceMs = fixture.resources.clock.monotonicMs();
      let abandoned = where === 'for the coordinator' ? send() : undefined;
      await fixture.time.runFor(100);
      await end(7, 0, false);
      abandoned ??= send({ waitingSinceMs });
      const next = send({ valueBytes: 30 });
      questions[0]!.answer({ kind: 'open', number: 9 });
      await commit();
      expect([abandoned, next]).toEqual([{ code: ErrorCode.REQUEST_TIMED_OUT }, { offset: 0 }]);
    },
  );

  it('waits for its transaction number, and blocks only later batches of the same producer', async () => {
    const answers = [send(), send({ sequence: 1 }), send({ isTransactional: false })];
    await commit();
    expect(answers).toEqual([{}, {}, { offset: 0 }]);
    expect(questions).toHaveLength(1);
    expect(questions[0]!.question).toEqual({
      transactionalId: 't1',
      producerId: 1,
      producerEpoch: 0,
      topicId: 'AAAAAAAAAAAAAAAAAAAAAQ',
      partition: 3,
      isJoining: false,
      isConfirmed: true,
    });
    questions.pop()!.answer({ kind: 'open', number: 5 });
    // The number is cached although no batch has been applied yet.
    answers.push(send({ sequence: 2 }));
    await commit();
    expect(answers.map(({ offset }) => offset)).toEqual([1, 2, 0, 3]);
    expect(group.proposals).toHaveLength(0);
    answers.push(send({ sequence: 3 }));
    await commit();
    expect(answers.at(-1)).toEqual({ offset: 4 });
    expect(questions).toEqual([]);
    expect(partition.pendingBytes).toBe(0);
  });

  it('looks up the next transaction, retrying while the coordinator returns the previous one', async () => {
    send();
    questions.pop()!.answer({ kind: 'open', number: 5 });
    await commit();
    await end(5);
    const next = send({ sequence: 1 });
    expect(questions[0]!.question.isConfirmed).toBe(false);
    questions.pop()!.answer({ kind: 'open', number: 5 });
    expect(questions).toEqual([]);
    await fixture.time.runFor(10);
    questions.pop()!.answer({ kind: 'busy' });
    await fixture.time.runFor(20);
    questions.pop()!.answer({ kind: 'open', number: 6 });
    await commit();
    expect(next).toEqual({ offset: 2 });
  });

  it('is rejected with a retriable code when the previous transaction does not end', async () => {
    const answers = [send(), send({ sequence: 1, epoch: 1 })];
    const sinceMs = fixture.time.monotonicMs();
    while (answers[0]!.code === undefined) {
      questions.pop()?.answer({ kind: 'busy' });
      await fixture.time.runFor(5);
    }
    expect(answers).toEqual([{ code: NOT_ENOUGH_REPLICAS }, { code: NOT_ENOUGH_REPLICAS }]);
    expect(fixture.time.monotonicMs() - sinceMs).toBeGreaterThan(1_500);
    expect(fixture.time.monotonicMs() - sinceMs).toBeLessThan(2_100);
  });

  it("gets the coordinator's error in a code that its version supports", async () => {
    const cases = [
      [ErrorCode.TRANSACTION_ABORTABLE, 11, ErrorCode.TRANSACTION_ABORTABLE],
      [ErrorCode.TRANSACTION_ABORTABLE, 7, INVALID_TXN_STATE],
      [ErrorCode.PRODUCER_FENCED, 11, INVALID_PRODUCER_EPOCH],
    ] as const;
    for (const [errorCode, apiVersion, code] of cases) {
      const answer = send({ apiVersion });
      questions.pop()!.answer({ kind: 'refused', errorCode });
      expect(answer).toEqual({ code });
    }
  });

  it('needs a separate lookup if it has a newer epoch', async () => {
    const answers = [send(), send({ epoch: 1 }), send({ epoch: 1, sequence: 1 })];
    questions.pop()!.answer({ kind: 'refused', errorCode: ErrorCode.PRODUCER_FENCED });
    expect(answers).toEqual([{ code: INVALID_PRODUCER_EPOCH }, {}, {}]);
    expect(questions[0]!.question.producerEpoch).toBe(1);
    questions.pop()!.answer({ kind: 'open', number: 9 });
    await commit();
    expect(answers.slice(1)).toEqual([{ offset: 0 }, { offset: 1 }]);
    expect(send()).toEqual({ code: INVALID_PRODUCER_EPOCH });
  });

  it('is looked up again if the producer expired meanwhile', async () => {
    send();
    questions.pop()!.answer({ kind: 'open', number: 5 });
    await commit();
    await end(5);
    const late = send({ sequence: 1 });
    fixture.stateMachine.producers.expire(Number.MAX_SAFE_INTEGER, 0, 0, fixture.stateMachine.appliedIndex);
    questions.pop()!.answer({ kind: 'open', number: 5 });
    await fixture.time.runFor(10);
    expect(questions[0]!.question.isConfirmed).toBe(true);
    questions.pop()!.answer({ kind: 'refused', errorCode: ErrorCode.TRANSACTION_ABORTABLE });
    expect(late).toEqual({ code: ErrorCode.TRANSACTION_ABORTABLE });
  });

  it('is rejected when leadership is lost, and a late response changes nothing', async () => {
    const answer = send();
    group.become('follower', false);
    expect(answer).toEqual({ code: NOT_LEADER_OR_FOLLOWER });
    questions.pop()!.answer({ kind: 'open', number: 5 });
    await commit();
    expect(partition.highWatermark).toBe(0);
  });

  it('is rejected when too many bytes are waiting', async () => {
    const answers = Array.from({ length: 5 }, (_, sequence) => send({ sequence, valueBytes: 4_000_000 }));
    expect(answers.map(({ code }) => code)).toEqual([undefined, undefined, undefined, undefined, NOT_ENOUGH_REPLICAS]);
  });
});
