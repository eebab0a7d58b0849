import { describe, expect, it } from 'vitest';
import { encodeRecordBatch } from '../../../../src/kafka-protocol/records.ts';
import { type Promises, type Send, SendLedger, type Transaction } from './send-ledger.ts';

const ONCE: Promises = { name: 'sender', isIdempotent: true, keepsOrder: true, storesOnce: true };
const IN_ORDER: Promises = { ...ONCE, isIdempotent: false, storesOnce: false };
const DRAFT = { topic: 'topic', key: 0, sizeBytes: 12 };

function stage() {
  const ledger = new SendLedger();
  const store = ({ messages }: Send, isTransactional = false): void => {
    const records = messages.map(({ id }) => ({ timestamp: 0, value: Buffer.from(`${id} `) }));
    ledger.appended('topic-0', encodeRecordBatch(records, { producerId: 1, isTransactional }));
  };
  const send = (promises: Promises, transaction?: Transaction, isTransactional = false): Send => {
    const begun = ledger.begin(promises, [DRAFT], transaction);
    store(begun, isTransactional);
    ledger.resolved(begun);
    return begun;
  };
  const acknowledge = (begun: Send, offset: number): void =>
    ledger.watch(begun).acknowledged({ topic: 'topic', partition: 0, messages: begun.messages }, offset, ledger);
  return { ledger, store, send, acknowledge };
}

describe('SendLedger', () => {
  it('finds a lost record, unless an attempt had no gateway', () => {
    const { ledger } = stage();
    const send = ledger.begin(ONCE, [DRAFT]);
    expect(() => ledger.resolved(send)).toThrow('1 of its 1 records are lost');
    ledger.watch(send).attempted(false);
    ledger.watch(send).attempted(true);
    expect(() => ledger.resolved(send)).not.toThrow();
  });

  it('finds an acknowledgement with the offset of another batch', () => {
    const { send, acknowledge } = stage();
    send(ONCE);
    expect(() => acknowledge(send(ONCE), 0)).toThrow('where it is not stored');
  });

  it('finds a request that overtook another one of its connection', () => {
    const { send, acknowledge } = stage();
    const [second, first] = [send(IN_ORDER), send(IN_ORDER)];
    acknowledge(first, 1);
    expect(() => acknowledge(second, 0)).toThrow('overtook');
  });

  it('allows a duplicate only to a sender that was not promised exactly once', () => {
    const { ledger, store, send } = stage();
    store(send(IN_ORDER));
    expect(() => ledger.judge()).not.toThrow();
    store(send(ONCE));
    expect(() => ledger.judge()).toThrow('more than once');
  });

  it('finds a duplicate that is stored after a later send', () => {
    const { ledger, store, send } = stage();
    const first = send(IN_ORDER);
    send(IN_ORDER);
    store(first);
    expect(() => ledger.judge()).toThrow('after send 1');
  });

  it.each([
    [true, true, false],
    [false, false, false],
    [false, true, true],
  ])(
    'with a gateway %s and a request after the abort %s, allows the commit of its records: %s',
    (isPromised, hasEnded, isAllowed) => {
      const { ledger, send } = stage();
      const watch = ledger.watch(send(ONCE, { outcome: 'aborted', hasEnded }));
      watch.attempted(isPromised);
      watch.requested();
      if (isAllowed) expect(() => ledger.judge()).not.toThrow();
      else expect(() => ledger.judge()).toThrow('was aborted');
    },
  );

  it.each([
    ['aborted', [false], 'was aborted'],
    ['committed', [true], 'was committed'],
    ['unknown', [false, true], 'committed in part'],
  ] as const)('finds a transaction whose records contradict the outcome %s', (outcome, staysOpen, finding) => {
    const { ledger, send } = stage();
    const transaction = { outcome };
    for (const isOpen of staysOpen) send(ONCE, transaction, isOpen);
    expect(() => ledger.judge()).toThrow(finding);
  });
});
