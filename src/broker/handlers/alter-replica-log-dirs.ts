/**
 * AlterReplicaLogDirs (34). A broker has one directory, so this only confirms that a replica is there. The plan that
 * kafka-reassign-partitions prints for a rollback names directories, and the tool asks until each is confirmed.
 */
import { ErrorCode } from '../../kafka-protocol/error-codes.ts';
import { alterReplicaLogDirsApi } from '../../kafka-protocol/messages/alter-replica-log-dirs.ts';
import { type AnyHandler, defineHandler } from '../network/dispatch.ts';
import { CLUSTER } from '../security/rights.ts';
import type { HandlerServices } from './handler-services.ts';

export function alterReplicaLogDirsHandler({ cluster, config }: HandlerServices): AnyHandler {
  return defineHandler({
    api: alterReplicaLogDirsApi,
    access: [CLUSTER.alter],
    handle({ dirs }, context) {
      const isAllowed = context.isAllowed(CLUSTER.alter);
      const codeOf = (path: string, topic: string, partition: number): ErrorCode => {
        if (!isAllowed) return CLUSTER.alter.errorCode;
        if (path !== config['log.dirs']) return ErrorCode.LOG_DIR_NOT_FOUND;
        return cluster.partition(topic, partition) === undefined ? ErrorCode.REPLICA_NOT_AVAILABLE : ErrorCode.NONE;
      };
      const results = dirs.flatMap(({ path, topics }) =>
        topics.map(({ name, partitions }) => ({
          topicName: name,
          partitions: partitions.map((index) => ({ partitionIndex: index, errorCode: codeOf(path, name, index) })),
        })),
      );
      return { throttleTimeMs: 0, results };
    },
  });
}
