/**
 * Transaction messages between brokers:
 *
 *     transactions.join  partition leader → coordinator: returns each producer's transaction number
 *     transactions.end   coordinator → partition leader: markers; returns NONE for each that is applied
 */

import type { TransactionEnd, TransactionLookup, TransactionLookupResult } from '../../broker/partition/transaction.ts';
import { Message } from '../../kafka-protocol/codec.ts';
import type { ErrorCode } from '../../kafka-protocol/error-codes.ts';
import { array, bool, int8, int16, int32, int64, string } from '../../kafka-protocol/schema.ts';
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

const questions = new Message('TransactionQuestions', VERSIONS, VERSIONS, {
  questions: array('0+', {
    transactionalId: string('0+'),
    ...identityFields,
    ...partitionFields,
    isJoining: bool('0+'),
    isConfirmed: bool('0+'),
  }),
});
const answers = new Message('TransactionAnswers', VERSIONS, VERSIONS, {
  answers: array('0+', { kind: int8('0+'), number: int64('0+'), errorCode: int16('0+') }),
});
const markers = new Message('TransactionMarkers', VERSIONS, VERSIONS, {
  markers: array('0+', {
    ...partitionFields,
    ...identityFields,
    number: int64('0+'),
    isCommitted: bool('0+'),
    coordinatorTerm: int32('0+'),
  }),
});
const outcomes = new Message('TransactionMarkerOutcomes', VERSIONS, VERSIONS, { errorCodes: array('0+', 'int16') });

export function encodeLookups(asked: readonly TransactionLookup[]): Uint8Array {
  return Buffer.concat(questions.encode({ questions: asked }, VERSION));
}

export function decodeLookups(bytes: Uint8Array): readonly TransactionLookup[] {
  return questions.decodeOwn(bytes, VERSION).questions;
}

export function encodeAnswers(given: readonly TransactionLookupResult[]): Uint8Array {
  const flat = given.map((answer) => ({
    kind: ANSWERS.indexOf(answer.kind),
    number: answer.kind === 'open' ? answer.number : 0,
    errorCode: answer.kind === 'refused' ? answer.errorCode : 0,
  }));
  return Buffer.concat(answers.encode({ answers: flat }, VERSION));
}

export function decodeAnswers(bytes: Uint8Array): readonly TransactionLookupResult[] {
  return answers.decodeOwn(bytes, VERSION).answers.map(({ kind, number, errorCode }): TransactionLookupResult => {
    if (ANSWERS[kind] === 'open') return { kind: 'open', number };
    return ANSWERS[kind] === 'refused' ? { kind: 'refused', errorCode: errorCode as ErrorCode } : { kind: 'busy' };
  });
}

export function encodeMarkers(sent: readonly Marker[]): Uint8Array {
  const flat = sent.map(({ topicId, partition, end }) => ({ topicId, partition, ...end }));
  return Buffer.concat(markers.encode({ markers: flat }, VERSION));
}

export function decodeMarkers(bytes: Uint8Array): readonly Marker[] {
  return markers
    .decodeOwn(bytes, VERSION)
    .markers.map(({ topicId, partition, ...end }) => ({ topicId, partition, end }));
}

export function encodeOutcomes(errorCodes: readonly ErrorCode[]): Uint8Array {
  return Buffer.concat(outcomes.encode({ errorCodes }, VERSION));
}

export function decodeOutcomes(bytes: Uint8Array): readonly ErrorCode[] {
  return outcomes.decodeOwn(bytes, VERSION).errorCodes as readonly ErrorCode[];
}
