/** A fake broker's view of Raft as DescribeQuorum needs it. It answers its own requests, as the only voter. */
import type { QuorumReporterOptions } from '../../src/broker/cluster/controller/quorum-reporter.ts';
import type { RaftGroup, RaftGroups } from '../../src/raft/raft-group.ts';
import { brokerId, METADATA_GROUP_ID, replicaId } from '../../src/std/brands.ts';

export function fakeQuorum(): QuorumReporterOptions['raft'] {
  const services = new Map<string, Parameters<RaftGroups['serve']>[1]>();
  const own = { replicaId: replicaId(1), brokerId: brokerId(1), storeId: 'ab'.repeat(16) };
  const group = {
    replicaId: own.replicaId,
    isReady: true,
    currentTerm: 4,
    commitIndex: 8,
    lastIndex: 9,
    membership: { voters: [own], votersOutgoing: [], learners: [] },
    readBarrier: (done: (isConfirmed: boolean) => void) => done(true),
  } as unknown as RaftGroup;
  return {
    get: (groupId) => (groupId === METADATA_GROUP_ID ? group : undefined),
    followersOf: () => [],
    serve: (service, handler) => void services.set(service, handler),
    request: (_to, service, payload) => services.get(service)!(own.brokerId, payload),
  };
}
