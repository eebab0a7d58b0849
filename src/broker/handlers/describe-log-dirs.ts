/** DescribeLogDirs (35). Reports this broker's single data directory. Null topics means all. */

import { ErrorCode } from '../../kafka-protocol/error-codes.ts';
import { listedPartitions } from '../../kafka-protocol/listed-partitions.ts';
import { describeLogDirsApi } from '../../kafka-protocol/messages/describe-log-dirs.ts';
import { type AnyHandler, defineHandler } from '../network/dispatch.ts';
import { CLUSTER } from '../security/rights.ts';
import type { HandlerServices } from './handler-services.ts';

export function describeLogDirsHandler({ cluster, config, space }: HandlerServices): AnyHandler {
  return defineHandler({
    api: describeLogDirsApi,
    access: [CLUSTER.describe],
    async handle(request, context) {
      if (!context.isAllowed(CLUSTER.describe)) {
        return { throttleTimeMs: 0, errorCode: CLUSTER.describe.errorCode, results: [] };
      }
      const isWanted = request.topics === null ? () => true : listedPartitions(request.topics, ({ topic }) => topic);
      const topics = new Map<
        string,
        { partitionIndex: number; partitionSize: number; offsetLag: number; isFutureKey: boolean }[]
      >();
      for (const { topic, partition, sizeBytes } of cluster.partitions()) {
        if (!isWanted(topic, partition)) continue;
        const partitions = topics.get(topic) ?? [];
        topics.set(topic, partitions);
        partitions.push({ partitionIndex: partition, partitionSize: sizeBytes, offsetLag: 0, isFutureKey: false });
      }
      const { freeBytes, totalBytes } = await space();
      return {
        throttleTimeMs: 0,
        errorCode: ErrorCode.NONE,
        results: [
          {
            errorCode: ErrorCode.NONE,
            logDir: config['log.dirs'],
            topics: [...topics].map(([name, partitions]) => ({ name, partitions })),
            totalBytes,
            usableBytes: freeBytes,
          },
        ],
      };
    },
  });
}
