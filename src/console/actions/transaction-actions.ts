import * as v from 'valibot';
import { describeProducers, describeTransaction, fenceProducer } from '../../client/admin/transactions.ts';
import { transactionOutcomes } from '../../client/consumer/transaction-outcomes.ts';
import { change, INDEX, NAME, OFFSET, question } from './action.ts';

const RECORDS = v.pipe(v.array(v.object({ partition: INDEX, offset: OFFSET })), v.maxLength(1000));
const PARTITIONS_MAX = 50;

export const TRANSACTION_ACTIONS = {
  /** Results are in the order of `records`. */
  outcomes: question(v.object({ topic: NAME, records: RECORDS }), async ({ topic, records }, { client, signal }) => {
    const lookups = [...Map.groupBy(records, ({ partition }) => partition)].map(async ([partition, some]) => {
      const offsets = some.map(({ offset }) => offset);
      return [partition, await transactionOutcomes(client, { topic, partition, offsets }, signal)] as const;
    });
    const found = new Map(await Promise.all(lookups));
    return records.map(({ partition, offset }) => found.get(partition)!.get(offset) ?? ('unknown' as const));
  }),

  /** Where a transaction begins in its partitions. Null: it has written nothing there. Undefined: unknown. */
  transactionStarts: question(v.object({ id: NAME }), async ({ id }, { client, watch: { picture } }) => {
    const { partitions, producerId } = await describeTransaction(client, id);
    return Promise.all(
      partitions.slice(0, PARTITIONS_MAX).map(async (place) => {
        const end = picture?.look.topics.get(place.topic)?.partitions[place.partition]?.end;
        // It takes READ on the topic, which a user who may describe the transaction need not have.
        const producers = end === undefined ? undefined : await describeProducers(client, place).catch(() => undefined);
        return {
          ...place,
          end,
          start: producers && (producers.find((each) => each.producerId === producerId)?.openOffset ?? null),
        };
      }),
    );
  }),

  /** `startedMs` identifies the transaction that the page showed, so that a producer that has moved on is spared. */
  abortTransaction: change(v.object({ id: NAME, startedMs: OFFSET }), async ({ id, startedMs }, { client }) => {
    const transaction = await describeTransaction(client, id);
    if (transaction.state !== 'Ongoing' || transaction.startedMs !== startedMs)
      throw new Error(`Nothing was aborted: this transaction of ${id} has already ended`);
    await fenceProducer(client, transaction);
    return `The producer of \`${id}\` is fenced, and its uncommitted records are aborted`;
  }),
};
