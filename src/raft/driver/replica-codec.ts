/** The driver's stored formats, each with a version: a replica's descriptor, and the wrapper of its checkpoints. */
import { assert } from '../../std/assert.ts';
import { type GroupId, logIndex, term } from '../../std/brands.ts';
import type { Membership } from '../core/types.ts';
import type { InitialState } from '../raft-group.ts';
import { WireReader, WireWriter } from './links/wire.ts';
import { decodeMembership, encodeMembership } from './membership-codec.ts';

const DESCRIPTOR_VERSION = 1;
/** Only restored groups have an initial state. */
const RESTORED_DESCRIPTOR_VERSION = 2;
const CHECKPOINT_VERSION = 1;

export interface ReplicaDescriptor {
  readonly groupId: GroupId;
  readonly membership: Membership;
  /** Identifies the state machine. Opaque to the driver. */
  readonly descriptor: Uint8Array;
  readonly initialState?: InitialState | undefined;
}

export function encodeReplicaDescriptor({
  groupId,
  membership,
  descriptor,
  initialState,
}: ReplicaDescriptor): Uint8Array {
  const writer = new WireWriter()
    .byte(initialState === undefined ? DESCRIPTOR_VERSION : RESTORED_DESCRIPTOR_VERSION)
    .number(groupId)
    .bytes([encodeMembership(membership)])
    .bytes([descriptor]);
  return join(initialState === undefined ? writer : writer.number(initialState.index).number(initialState.term));
}

export function decodeReplicaDescriptor(bytes: Uint8Array): ReplicaDescriptor {
  const reader = new WireReader(bytes);
  const version = reader.byte();
  const isRestored = version === RESTORED_DESCRIPTOR_VERSION;
  assert(isRestored || version === DESCRIPTOR_VERSION, `Unknown version of a replica descriptor: ${version}`);
  const groupId = reader.number() as GroupId;
  const membership = decodeMembership(reader.bytes());
  const descriptor = reader.bytes();
  const initialState = isRestored ? { index: logIndex(reader.number()), term: term(reader.number()) } : undefined;
  reader.end();
  return { groupId, membership, descriptor, initialState };
}

export interface CheckpointPayload {
  /** In force at the checkpoint's index. */
  readonly membership: Membership;
  readonly state: Uint8Array;
}

export function encodeCheckpointPayload(payload: CheckpointPayload): Uint8Array {
  return join(
    new WireWriter()
      .byte(CHECKPOINT_VERSION)
      .bytes([encodeMembership(payload.membership)])
      .bytes([payload.state]),
  );
}

export function decodeCheckpointPayload(bytes: Uint8Array): CheckpointPayload {
  const reader = new WireReader(bytes);
  const version = reader.byte();
  assert(version === CHECKPOINT_VERSION, `Unknown version of a checkpoint: ${version}`);
  const membership = decodeMembership(reader.bytes());
  const state = reader.bytes();
  reader.end();
  return { membership, state };
}

function join(writer: WireWriter): Uint8Array {
  return Buffer.concat(writer.finish());
}
