/**
 * DescribeQuorum (55). Offsets are indexes in the metadata group's log, and a follower's last fetch is its last
 * heartbeat.
 *
 * kafka-ui shows no cluster at all after any error but UNSUPPORTED_VERSION and a denial, so elections are waited out.
 */
import { ErrorCode } from '../../kafka-protocol/error-codes.ts';
import { type DescribeQuorumResponse, describeQuorumApi } from '../../kafka-protocol/messages/describe-quorum.ts';
import { type QuorumMember, type QuorumReport, QuorumReporter } from '../cluster/controller/quorum-reporter.ts';
import type { MetadataImage } from '../cluster/metadata/metadata-image.ts';
import { type AnyHandler, defineHandler } from '../network/dispatch.ts';
import { CLUSTER } from '../security/rights.ts';
import type { HandlerServices } from './handler-services.ts';

const METADATA_TOPIC = '__cluster_metadata';
/** Below the 30 s after which clients give up on a request. */
const CONTROLLER_WAIT_MS = 20_000;
const UUID_BYTES = 16;
const UNKNOWN_PARTITION = {
  errorCode: ErrorCode.UNKNOWN_TOPIC_OR_PARTITION,
  errorMessage: null,
  leaderId: -1,
  leaderEpoch: -1,
  highWatermark: -1,
  currentVoters: [],
  observers: [],
};

export function describeQuorumHandler(services: HandlerServices): AnyHandler {
  const reporter = new QuorumReporter(services);
  return defineHandler({
    api: describeQuorumApi,
    access: [CLUSTER.describe],
    async handle({ topics }, context) {
      if (!context.isAllowed(CLUSTER.describe)) return failed(CLUSTER.describe.errorCode, null);
      const [first] = topics;
      const isSingle = topics.length === 1 && first?.partitions.length === 1;
      if (!isSingle || first.topicName !== METADATA_TOPIC || first.partitions[0]!.partitionIndex !== 0) {
        return {
          errorCode: ErrorCode.NONE,
          errorMessage: `Only partition 0 of ${METADATA_TOPIC} can be described, and only on its own`,
          topics: topics.map(({ topicName, partitions }) => ({
            topicName,
            partitions: partitions.map(({ partitionIndex }) => ({ partitionIndex, ...UNKNOWN_PARTITION })),
          })),
        };
      }
      const report = await reporter.report(CONTROLLER_WAIT_MS, () => context.isClosed);
      if (report === 'noController') {
        return failed(ErrorCode.REQUEST_TIMED_OUT, 'This broker cannot reach a controller: run flotilla doctor');
      }
      return described(report, services.cluster.image);
    },
  });
}

function failed(errorCode: ErrorCode, errorMessage: string | null): DescribeQuorumResponse {
  return { errorCode, errorMessage, topics: [] };
}

function described(report: QuorumReport, { brokers }: MetadataImage): DescribeQuorumResponse {
  const partition = {
    partitionIndex: 0,
    errorCode: ErrorCode.NONE,
    errorMessage: null,
    leaderId: report.leader,
    leaderEpoch: report.term,
    highWatermark: report.commitIndex,
    currentVoters: report.voters.map(replicaState),
    observers: report.observers.map(replicaState),
  };
  // A broker whose data directory is being replaced votes twice, and Java's client fails on a repeated node.
  const nodes = [...new Set(report.voters.map(({ brokerId }) => brokerId))].flatMap((nodeId) => {
    const broker = brokers.get(nodeId);
    return broker === undefined
      ? []
      : { nodeId, listeners: [{ name: 'CONTROLLER', host: broker.raftHost, port: broker.raftPort }] };
  });
  return {
    errorCode: ErrorCode.NONE,
    errorMessage: null,
    topics: [{ topicName: METADATA_TOPIC, partitions: [partition] }],
    nodes,
  };
}

function replicaState({ brokerId, storeId, lastIndex, heardMs, caughtUpMs }: QuorumMember) {
  const directoryId = Buffer.alloc(UUID_BYTES);
  directoryId.write(storeId, 'hex');
  return {
    replicaId: brokerId,
    replicaDirectoryId: directoryId.toString('base64url'),
    logEndOffset: lastIndex,
    lastFetchTimestamp: heardMs,
    lastCaughtUpTimestamp: caughtUpMs,
  };
}
