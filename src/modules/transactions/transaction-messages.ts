/** Calls between transaction coordinators and other brokers. */

import { type Codec, definePeerService } from '../../broker/calls/peer-service.ts';
import type { TransactionEnd, TransactionLookup, TransactionLookupResult } from '../../broker/partition/transaction.ts';
import { Message } from '../../kafka-protocol/codec.ts';
import type { ErrorCode } from '../../kafka-protocol/error-codes.ts';
import {
  array,
  bool,
  type Decoded,
  type Encodable,
  type Fields,
  int8,
  int16,
  int32,
  int64,
  string,
} from '../../kafka-protocol/schema.ts';
import { identityFields, partitionFields, type TransactionPartition } from './transaction-command.ts';

export const JOIN_SERVICE = 'transactions.join';
export const END_SERVICE = 'transactions.end';

/** The end of a transaction, for one of its partitions. */
export interface Marker extends TransactionPartition {
  readonly end: TransactionEnd;
}

const VERSION = 0;
const VERSIONS = { min: 0, max: 0 };
const ANSWERS: readonly TransactionLookupResult['kind'][] = ['open', 'busy', 'refused'];

const questions = message('TransactionQuestions', {
  questions: array('0+', {
    transactionalId: string('0+'),
    ...identityFields,
    ...partitionFields,
    isJoining: bool('0+'),
    isConfirmed: bool('0+'),
  }),
});
const answers = message('TransactionAnswers', {
  answers: array('0+', { kind: int8('0+'), number: int64('0+'), errorCode: int16('0+') }),
});
const markers = message('TransactionMarkers', {
  markers: array('0+', {
    ...partitionFields,
    ...identityFields,
    number: int64('0+'),
    isCommitted: bool('0+'),
    coordinatorTerm: int32('0+'),
  }),
});
const outcomes = message('TransactionMarkerOutcomes', { errorCodes: array('0+', 'int16') });
const hold = message('CommitHold', { name: string('0+'), limitMs: int32('0+') });
const held = message('CommitsHeld', { partitions: array('0+', 'int32') });

/** A partition's leader asks the coordinator for the number of each producer's transaction. */
export const JOIN = definePeerService<readonly TransactionLookup[], readonly TransactionLookupResult[]>({
  name: JOIN_SERVICE,
  request: {
    encode: (asked) => questions.encode({ questions: asked }),
    decode: (bytes) => questions.decode(bytes).questions,
  },
  response: {
    encode(given) {
      const flat = given.map((answer) => ({
        kind: ANSWERS.indexOf(answer.kind),
        number: answer.kind === 'open' ? answer.number : 0,
        errorCode: answer.kind === 'refused' ? answer.errorCode : 0,
      }));
      return answers.encode({ answers: flat });
    },
    decode: (bytes) =>
      answers.decode(bytes).answers.map(({ kind, number, errorCode }) => {
        if (ANSWERS[kind] === 'open') return { kind: 'open', number };
        return ANSWERS[kind] === 'refused' ? { kind: 'refused', errorCode: errorCode as ErrorCode } : { kind: 'busy' };
      }),
  },
});

/** The coordinator sends markers to a partition's leader, which returns NONE for each that is applied. */
export const END = definePeerService<readonly Marker[], readonly ErrorCode[]>({
  name: END_SERVICE,
  request: {
    encode: (sent) =>
      markers.encode({ markers: sent.map(({ topicId, partition, end }) => ({ topicId, partition, ...end })) }),
    decode: (bytes) =>
      markers.decode(bytes).markers.map(({ topicId, partition, ...end }) => ({ topicId, partition, end })),
  },
  response: {
    encode: (errorCodes) => outcomes.encode({ errorCodes }),
    decode: (bytes) => outcomes.decode(bytes).errorCodes as readonly ErrorCode[],
  },
});

/** Both return the partitions of `__transaction_state` for which they succeeded. */
export const HOLD = definePeerService({ name: 'transactions.hold', request: hold, response: held });
export const RELEASE = definePeerService({ name: 'transactions.release', request: hold, response: held });

function message<F extends Fields>(name: string, fields: F): Codec<Decoded<F>> {
  const schema = new Message(name, VERSIONS, VERSIONS, fields);
  return {
    encode: (value) => Buffer.concat(schema.encode(value as Encodable<F>, VERSION)),
    decode: (bytes) => schema.decodeOwn(bytes, VERSION),
  };
}
