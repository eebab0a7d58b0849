/**
 * The transaction coordinator's replicated commands and their encoding.
 *
 *     command = version int8 (0) | kind int8 | body of the kind
 */
import { ByteReader } from '../../kafka-protocol/byte-reader.ts';
import { ByteWriter } from '../../kafka-protocol/byte-writer.ts';
import { Message } from '../../kafka-protocol/codec.ts';
import { array, bool, type Fields, int16, int32, int64, string, uuid } from '../../kafka-protocol/schema.ts';
import { assert } from '../../std/assert.ts';

/** A higher epoch of the same id fences the lower ones. */
export interface ProducerIdentity {
  readonly producerId: number;
  readonly producerEpoch: number;
}

export interface TransactionPartition {
  /** Base64url. */
  readonly topicId: string;
  readonly partition: number;
}

export type TransactionCommand =
  | {
      /** Assigns a transactional id to a producer, and fences the previous one. */
      readonly kind: 'init';
      readonly transactionalId: string;
      /** The client's current identity. Undefined for a new producer. */
      readonly identity: ProducerIdentity | undefined;
      readonly timeoutMs: number;
      /** An unused producer id, if the leader expects the command to need one. */
      readonly freshId: number | undefined;
      readonly timeMs: number;
    }
  | {
      /** Adds partitions to the transaction, and opens one if there is none. */
      readonly kind: 'join';
      readonly transactionalId: string;
      readonly identity: ProducerIdentity;
      readonly partitions: readonly TransactionPartition[];
      readonly timeMs: number;
    }
  | {
      readonly kind: 'end';
      readonly transactionalId: string;
      readonly identity: ProducerIdentity;
      readonly isCommitted: boolean;
      /** The response gives the client a new identity (EndTxn 5+). */
      readonly isRenewing: boolean;
      readonly freshId: number | undefined;
      readonly timeMs: number;
    }
  | {
      readonly kind: 'timeOut';
      readonly transactionalId: string;
      readonly number: number;
      readonly freshId: number | undefined;
      readonly timeMs: number;
    }
  | {
      /** All partitions have the transaction's marker. */
      readonly kind: 'settled';
      readonly transactionalId: string;
      readonly number: number;
      readonly timeMs: number;
    }
  | {
      /** Removes transactional ids that have been idle since `touchedMaxMs`. */
      readonly kind: 'forget';
      readonly unused: readonly { readonly transactionalId: string; readonly number: number }[];
      readonly touchedMaxMs: number;
    }
  /** The transaction can only abort. */
  | { readonly kind: 'veto'; readonly transactionalId: string; readonly number: number }
  /** The first entry after a recovery that may have lost entries. */
  | { readonly kind: 'fenceAll' };

const VERSION = 0;
const VERSIONS = { min: 0, max: 0 };
const NONE = -1;

const define = <const F extends Fields>(name: string, fields: F) => new Message(name, VERSIONS, VERSIONS, fields);

export const identityFields = { producerId: int64('0+'), producerEpoch: int16('0+') } satisfies Fields;
export const partitionFields = { topicId: uuid('0+'), partition: int32('0+') } satisfies Fields;

const init = define('InitTransactionalId', {
  transactionalId: string('0+'),
  ...identityFields,
  timeoutMs: int32('0+'),
  freshId: int64('0+'),
  timeMs: int64('0+'),
});
const join = define('JoinTransaction', {
  transactionalId: string('0+'),
  ...identityFields,
  partitions: array('0+', partitionFields),
  timeMs: int64('0+'),
});
const end = define('EndTransaction', {
  transactionalId: string('0+'),
  ...identityFields,
  isCommitted: bool('0+'),
  isRenewing: bool('0+'),
  freshId: int64('0+'),
  timeMs: int64('0+'),
});
const timeOut = define('TimeOutTransaction', {
  transactionalId: string('0+'),
  number: int64('0+'),
  freshId: int64('0+'),
  timeMs: int64('0+'),
});
const settled = define('SettledTransaction', {
  transactionalId: string('0+'),
  number: int64('0+'),
  timeMs: int64('0+'),
});
const veto = define('VetoCommit', { transactionalId: string('0+'), number: int64('0+') });
const forget = define('ForgetTransactionalIds', {
  unused: array('0+', { transactionalId: string('0+'), number: int64('0+') }),
  touchedMaxMs: int64('0+'),
});

/** Stored on disk. Never reuse a number. */
const KIND = { init: 1, join: 2, end: 3, timeOut: 4, settled: 5, forget: 6, fenceAll: 7, veto: 8 } as const;

export function encodeTransactionCommand(command: TransactionCommand): Uint8Array {
  const writer = new ByteWriter();
  writer.int8(VERSION);
  writer.int8(KIND[command.kind]);
  switch (command.kind) {
    case 'init': {
      const identity = command.identity ?? { producerId: NONE, producerEpoch: NONE };
      init.write(writer, { ...command, ...identity, freshId: command.freshId ?? NONE }, VERSION);
      break;
    }
    case 'join':
      join.write(writer, { ...command, ...command.identity }, VERSION);
      break;
    case 'end':
      end.write(writer, { ...command, ...command.identity, freshId: command.freshId ?? NONE }, VERSION);
      break;
    case 'timeOut':
      timeOut.write(writer, { ...command, freshId: command.freshId ?? NONE }, VERSION);
      break;
    case 'settled':
      settled.write(writer, command, VERSION);
      break;
    case 'forget':
      forget.write(writer, command, VERSION);
      break;
    case 'veto':
      veto.write(writer, command, VERSION);
      break;
    case 'fenceAll':
      break;
  }
  return Buffer.concat(writer.finish());
}

/** Throws on an unknown version or kind: a replica must stop rather than skip a committed command. */
export function decodeTransactionCommand(command: Uint8Array): TransactionCommand {
  const reader = new ByteReader(command, 0, command.length, Number.POSITIVE_INFINITY);
  const version = reader.int8();
  assert(version === VERSION, `Unknown version ${version} of a transaction command`);
  const kind = reader.int8();
  switch (kind) {
    case KIND.init: {
      const { producerId, producerEpoch, freshId, ...rest } = init.read(reader, VERSION);
      const identity = producerId === NONE ? undefined : { producerId, producerEpoch };
      return { kind: 'init', ...rest, identity, freshId: idOf(freshId) };
    }
    case KIND.join: {
      const { producerId, producerEpoch, ...rest } = join.read(reader, VERSION);
      return { kind: 'join', ...rest, identity: { producerId, producerEpoch } };
    }
    case KIND.end: {
      const { producerId, producerEpoch, freshId, ...rest } = end.read(reader, VERSION);
      return { kind: 'end', ...rest, identity: { producerId, producerEpoch }, freshId: idOf(freshId) };
    }
    case KIND.timeOut: {
      const { freshId, ...rest } = timeOut.read(reader, VERSION);
      return { kind: 'timeOut', ...rest, freshId: idOf(freshId) };
    }
    case KIND.settled:
      return { kind: 'settled', ...settled.read(reader, VERSION) };
    case KIND.forget:
      return { kind: 'forget', ...forget.read(reader, VERSION) };
    case KIND.veto:
      return { kind: 'veto', ...veto.read(reader, VERSION) };
    case KIND.fenceAll:
      return { kind: 'fenceAll' };
    default:
      assert(false, `Unknown kind ${kind} of a transaction command`);
  }
}

function idOf(producerId: number): number | undefined {
  return producerId === NONE ? undefined : producerId;
}
