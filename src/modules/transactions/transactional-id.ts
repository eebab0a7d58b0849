/** The coordinator's state for one transactional id, and its encoding in checkpoints. */

import { snapshotPieces } from '../../broker/coordinator/snapshot-pieces.ts';
import { Message } from '../../kafka-protocol/codec.ts';
import { array, bool, int8, int32, int64, string } from '../../kafka-protocol/schema.ts';
import { assert } from '../../std/assert.ts';
import {
  identityFields,
  type ProducerIdentity,
  partitionFields,
  type TransactionPartition,
} from './transaction-command.ts';

/** The decision is final from `committing` or `aborting` on. `committed` and `aborted` follow the last marker. */
export type TransactionStatus = 'empty' | 'ongoing' | 'committing' | 'aborting' | 'committed' | 'aborted';

/** How an identity's last transaction ended, for a client that retries EndTxn. */
export interface EndedTransaction {
  readonly identity: ProducerIdentity;
  readonly isCommitted: boolean;
  readonly isTimedOut: boolean;
}

export interface TransactionalId {
  readonly transactionalId: string;
  /** The identity that the client must use now. */
  readonly current: ProducerIdentity;
  readonly status: TransactionStatus;
  /** The ongoing transaction may hold records that its producer has given up on, so it can only abort. */
  readonly isVetoed?: true | undefined;
  /** The log index of the entry that opened the last transaction, or 0. */
  readonly number: number;
  readonly partitions: readonly TransactionPartition[];
  readonly startedMs: number;
  readonly timeoutMs: number;
  /** The identity in the markers, while the transaction is ending. */
  readonly marker: ProducerIdentity | undefined;
  /** Cleared when a new producer takes the id. */
  readonly ended: EndedTransaction | undefined;
  /** The identity that the same producer had before its last InitProducerId. */
  readonly before: ProducerIdentity | undefined;
  /** Cluster time of the last change. */
  readonly touchedMs: number;
}

export function isEnding({ status }: Pick<TransactionalId, 'status'>): boolean {
  return status === 'committing' || status === 'aborting';
}

export function isUnfinished(known: Pick<TransactionalId, 'status'>): boolean {
  return known.status === 'ongoing' || isEnding(known);
}

export function isCommit({ status }: Pick<TransactionalId, 'status'>): boolean {
  return status === 'committing' || status === 'committed';
}

export function isSameIdentity(one: ProducerIdentity, other: ProducerIdentity | undefined): boolean {
  return one.producerId === other?.producerId && one.producerEpoch === other.producerEpoch;
}

/** The positions are stored on disk. Never reorder or reuse them. */
const STATUS: readonly TransactionStatus[] = ['empty', 'ongoing', 'committing', 'aborting', 'committed', 'aborted'];
/** Added to the status. */
const VETOED = 0x40;
const FORMAT = 0;
const VERSIONS = { min: 0, max: 0 };

const snapshot = new Message('TransactionalIds', VERSIONS, VERSIONS, {
  formatVersion: int8('0+'),
  transactionalIds: array('0+', {
    transactionalId: string('0+'),
    current: array('0+', identityFields),
    status: int8('0+'),
    number: int64('0+'),
    partitions: array('0+', partitionFields),
    startedMs: int64('0+'),
    timeoutMs: int32('0+'),
    marker: array('0+', identityFields),
    ended: array('0+', { ...identityFields, isCommitted: bool('0+'), isTimedOut: bool('0+') }),
    before: array('0+', identityFields),
    touchedMs: int64('0+'),
  }),
});

export function encodeTransactionalIds(transactionalIds: readonly TransactionalId[]): Uint8Array {
  const flat = transactionalIds.map(({ current, status, isVetoed, marker, ended, before, ...rest }) => ({
    ...rest,
    current: [current],
    status: STATUS.indexOf(status) | (isVetoed ? VETOED : 0),
    marker: listOf(marker),
    ended: listOf(ended && { ...ended.identity, isCommitted: ended.isCommitted, isTimedOut: ended.isTimedOut }),
    before: listOf(before),
  }));
  return Buffer.concat(snapshot.encode({ formatVersion: FORMAT, transactionalIds: flat }, FORMAT));
}

export function transactionalIdPieces(transactionalIds: readonly TransactionalId[]): Iterable<Uint8Array> {
  const format = { version: FORMAT, isFlexible: snapshot.isFlexible(FORMAT), itemsPerPiece: 500 };
  return snapshotPieces(transactionalIds, { ...format, encode: encodeTransactionalIds });
}

export function decodeTransactionalIds(encoded: Uint8Array): TransactionalId[] {
  const { formatVersion, transactionalIds } = snapshot.decodeOwn(encoded, FORMAT);
  assert(formatVersion === FORMAT, `Unknown format ${formatVersion} of transactional ids`);
  return transactionalIds.map(({ current, status, marker, ended, before, ...rest }) => {
    const known = STATUS[status & ~VETOED];
    assert(known !== undefined, `Unknown status ${status} of a transactional id`);
    return {
      ...rest,
      current: current[0]!,
      status: known,
      ...((status & VETOED) !== 0 && { isVetoed: true as const }),
      marker: marker[0],
      ended: ended.map(({ isCommitted, isTimedOut, ...identity }) => ({ identity, isCommitted, isTimedOut }))[0],
      before: before[0],
    };
  });
}

function listOf<T>(value: T | undefined): T[] {
  return value === undefined ? [] : [value];
}
