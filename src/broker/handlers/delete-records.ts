/**
 * DeleteRecords (21). Advances the log start offset through a committed command; -1 means the high watermark. The
 * offset may be inside a batch. That batch is kept until all its records are deleted, and consumers skip those before
 * the start.
 */
import { ErrorCode } from '../../kafka-protocol/error-codes.ts';
import { deleteRecordsApi } from '../../kafka-protocol/messages/delete-records.ts';
import { offset } from '../../std/brands.ts';
import { type AnyHandler, defineHandler } from '../network/dispatch.ts';
import { Partition } from '../partition/partition.ts';
import type { Client } from '../security/authorizer.ts';
import { TOPIC } from '../security/rights.ts';
import type { HandlerServices } from './handler-services.ts';
import { ledPartition, untilReady } from './partition-access.ts';

export function deleteRecordsHandler({ cluster, timers, audit }: HandlerServices): AnyHandler {
  const deleteUpTo = async (topic: string, wanted: { partitionIndex: number; offset: number }, client: Client) => {
    const { partitionIndex } = wanted;
    const failed = (errorCode: ErrorCode) => ({ partitionIndex, lowWatermark: -1, errorCode });
    const image = cluster.image.topics.get(topic);
    if (image?.isInternal === true) return failed(ErrorCode.INVALID_TOPIC_EXCEPTION);
    const access = ledPartition(cluster, image, partitionIndex, -1);
    if (access.kind === 'error') return failed(access.errorCode);
    const { log } = access;
    if (!(await untilReady(log, timers))) return failed(ErrorCode.NOT_LEADER_OR_FOLLOWER);
    const to = wanted.offset === -1 ? log.highWatermark : wanted.offset;
    if (to < 0 || to > log.highWatermark) return failed(ErrorCode.OFFSET_OUT_OF_RANGE);
    if (to > log.logStartOffset) {
      if (log instanceof Partition) log.retention.requestedStart = to;
      const errorCode = await new Promise<ErrorCode>((resolve) => log.moveLogStart(offset(to), resolve));
      if (errorCode !== ErrorCode.NONE) return failed(errorCode);
      audit.changed(client, 'records', { topic, partition: partitionIndex, deletedBefore: to });
    }
    return { partitionIndex, lowWatermark: log.logStartOffset, errorCode: ErrorCode.NONE };
  };
  return defineHandler({
    api: deleteRecordsApi,
    access: [TOPIC.delete],
    async handle(request, context) {
      const topics = await Promise.all(
        request.topics.map(async ({ name, partitions }) => {
          const { errorCode } = TOPIC.delete;
          if (!context.isAllowed(TOPIC.delete, name)) {
            const refused = partitions.map(({ partitionIndex }) => ({ partitionIndex, lowWatermark: -1, errorCode }));
            return { name, partitions: refused };
          }
          return {
            name,
            partitions: await Promise.all(partitions.map((partition) => deleteUpTo(name, partition, context))),
          };
        }),
      );
      return { throttleTimeMs: 0, topics };
    },
  });
}
