/**
 * Replays a data directory without a broker: each replica from its checkpoint to the end of its log. No leader adds an
 * entry, so every version must arrive at the same states.
 */
import { createHash } from 'node:crypto';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parse } from 'dot-properties';
import { encodeMetadataState } from '../../src/broker/cluster/metadata/metadata-state-codec.ts';
import { MetadataStateMachine } from '../../src/broker/cluster/metadata/metadata-state-machine.ts';
import { decodeReplicaDescriptor as decodeMachineDescriptor } from '../../src/broker/cluster/replica-descriptor.ts';
import { createPartitionResources } from '../../src/broker/partition/log/partition-resources.ts';
import type { PartitionExtension } from '../../src/broker/partition/partition-extension.ts';
import { PartitionStateMachine } from '../../src/broker/partition/partition-state-machine.ts';
import { CONSUMER_OFFSETS_TOPIC, TRANSACTION_STATE_TOPIC } from '../../src/kafka-protocol/internal-topics.ts';
import { ConsumerOffsetsExtension } from '../../src/modules/groups/consumer-offsets-extension.ts';
import { TransactionExtension } from '../../src/modules/transactions/transaction-extension.ts';
import { NodeDisk } from '../../src/node/disk/node-disk.ts';
import { nodeClock, nodeTimers } from '../../src/node/node-time.ts';
import { decodeCheckpointPayload, decodeReplicaDescriptor } from '../../src/raft/driver/replica-codec.ts';
import { META_FILE, storedIdentity } from '../../src/raft/identity/store.ts';
import { WAL_FOLDER } from '../../src/raft/identity/wal-directory.ts';
import type { StateMachine } from '../../src/raft/state-machine.ts';
import { logIndex } from '../../src/std/brands.ts';
import { fromHex } from '../../src/std/hex.ts';
import { ENTRY_KIND, type RecoveredReplica } from '../../src/wal/replica-storage.ts';
import { Wal } from '../../src/wal/wal.ts';
import { unpackDirectory } from './data-archive.ts';

const EXTENSIONS: Record<string, () => PartitionExtension> = {
  [CONSUMER_OFFSETS_TOPIC]: () => new ConsumerOffsetsExtension(),
  [TRANSACTION_STATE_TOPIC]: () => new TransactionExtension(),
};
const SETTINGS = { segmentBytes: 2 ** 30, segmentMs: 2 ** 40, indexIntervalBytes: 4096 };

/** The last index and a digest of the state, for the metadata and each partition of a packed data directory. */
export async function replayedStates(archive: Uint8Array): Promise<Record<string, string>> {
  const directory = mkdtempSync(join(tmpdir(), 'flotilla-replay-'));
  unpackDirectory(archive, directory);
  const clusterId = `${parse(readFileSync(join(directory, META_FILE), 'utf8'))['cluster.id']}`;
  const disk = await NodeDisk.at(directory);
  const machine = { disk, clock: nodeClock, timers: nodeTimers };
  const storeId = fromHex((await storedIdentity(disk))!.storeId);
  const wal = await Wal.open({ ...machine, directory: WAL_FOLDER, storeId, segmentBytes: 2 ** 20 });
  const resources = createPartitionResources({
    ...machine,
    stampMs: () => undefined,
    onFailure: rethrow,
    onDamage: rethrow,
    whenCopied: (done) => done(),
    deletions: { writeSoon() {}, async write() {} },
    catchUpFreeBytesMin: 0,
  });
  const states: [string, string][] = [];
  for (const replica of wal.recovered) {
    const kind = decodeMachineDescriptor(decodeReplicaDescriptor(replica.descriptor).descriptor);
    if (kind.kind === 'metadata') {
      const metadata = new MetadataStateMachine({ ...machine, clusterId });
      await replay(wal, replica, metadata);
      states.push(['metadata', `${replica.lastIndex} ${digestOf([encodeMetadataState(metadata.image)])}`]);
      continue;
    }
    const { topic, partition } = kind;
    const extension = EXTENSIONS[topic]?.();
    const options = { resources, topic, partition, replicaId: replica.replicaId, settings: () => SETTINGS };
    const state = new PartitionStateMachine({ ...options, ...(extension && { extension }) });
    await replay(wal, replica, state);
    states.push([`${topic}-${partition}`, `${replica.lastIndex} ${digestOf(await contentOf(state))}`]);
    await state.close();
  }
  await wal.close();
  rmSync(directory, { recursive: true });
  return Object.fromEntries(states.sort(([some], [other]) => (some < other ? -1 : 1)));
}

async function replay(wal: Wal, replica: RecoveredReplica, machine: StateMachine): Promise<void> {
  const { replicaId, checkpoint, lastIndex } = replica;
  await machine.restore(checkpoint && { ...checkpoint, payload: decodeCheckpointPayload(checkpoint.payload).state });
  for (let next = (checkpoint?.index ?? 0) + 1; next <= lastIndex; next++) {
    const [entry] = await wal.readEntries(replicaId, logIndex(next), logIndex(next), 1);
    const { index, term, kind, payload } = entry!;
    if (kind === ENTRY_KIND.command) machine.apply({ index, term, payload: Buffer.concat(payload) });
    else machine.advance(index, term);
  }
}

/** The replicated state, the tier's state and the local records. */
async function contentOf(machine: PartitionStateMachine): Promise<Uint8Array[]> {
  const { state } = machine.capture();
  const content = [typeof state === 'function' ? await state() : state, machine.tier.encode()];
  const { log } = machine;
  for (let offset = log.localStartOffset; offset < log.endOffset;) {
    const { pieces, nextOffset } = (await log.read(offset, 2 ** 20, true))!;
    content.push(Buffer.concat(pieces));
    offset = nextOffset;
  }
  return content;
}

function digestOf(pieces: readonly Uint8Array[]): string {
  return createHash('sha256').update(Buffer.concat(pieces)).digest('hex').slice(0, 16);
}

function rethrow(error: Error): never {
  throw error;
}
