/** Kafka topic configs that have no effect here. Applications send them, so they are validated and stored. */

import { LEVEL } from '../../std/feature-level.ts';
import { boolean, type ConfigDefinition, int, long, text } from './config-definition.ts';

const ALWAYS_FLUSHED = 'Every record is flushed on a quorum before it is acknowledged';
const REMOVED = 'Kafka 4 removed it; it is accepted so that older topics can be copied';
const UPLOADED_AT_ONCE = 'A segment is uploaded as soon as it is closed';
const DECOMPRESSED_BYTES_MAX = 2 ** 31 - 9;

export const INERT_TOPIC_CONFIGS = {
  'file.delete.delay.ms': inert('A file is deleted as soon as it is no longer read', (documentation) =>
    long({ default: 60_000, min: 0, documentation }),
  ),
  'flush.messages': inert(ALWAYS_FLUSHED, (documentation) => long({ default: 1, min: 1, documentation })),
  'flush.ms': inert(ALWAYS_FLUSHED, (documentation) => long({ default: 0, min: 0, documentation })),
  'internal.segment.bytes': inert('Use segment.bytes, which accepts equally small values', (documentation) =>
    int({ documentation }),
  ),
  'max.decompressed.message.bytes': sinceKafka44(
    inert('Records are limited only by max.message.bytes, as they are stored', (documentation) =>
      int({ default: DECOMPRESSED_BYTES_MAX, min: 1, max: DECOMPRESSED_BYTES_MAX, documentation }),
    ),
  ),
  'message.downconversion.enable': inert(REMOVED, anyText),
  'message.format.version': inert(REMOVED, anyText),
  'message.timestamp.difference.max.ms': inert(REMOVED, (documentation) => long({ min: 0, documentation })),
  preallocate: onlyFalse('Segment files are never preallocated'),
  'remote.copy.lag.bytes': sinceKafka44(
    inert(UPLOADED_AT_ONCE, (documentation) => long({ default: -1, min: -1, documentation })),
  ),
  'remote.copy.lag.ms': sinceKafka44(
    inert(UPLOADED_AT_ONCE, (documentation) => long({ default: 0, min: -1, documentation })),
  ),
  'segment.index.bytes': inert('Indexes grow as needed and never cause a segment to roll', (documentation) =>
    int({ default: 10_485_760, min: 4, documentation }),
  ),
  'segment.jitter.ms': inert('Segments roll at segment.ms, without jitter', (documentation) =>
    long({ default: 0, min: 0, documentation }),
  ),
  'unclean.leader.election.enable': onlyFalse(
    'A leader always has every acknowledged record. If a majority is permanently lost, use flotilla recover',
  ),
};

type Inert = ConfigDefinition<unknown> & { readonly synonyms: readonly [] };

function inert(why: string, define: (documentation: string) => ConfigDefinition<unknown>): Inert {
  return {
    ...define(`Stored, but has no effect. ${why}.`),
    synonyms: [],
    whyNoEffect: () => why,
  };
}

export function sinceKafka44<Definition extends ConfigDefinition<unknown>>(definition: Definition): Definition {
  return { ...definition, levelOf: () => LEVEL.kafka44Configs };
}

function onlyFalse(why: string): Inert {
  return {
    ...inert(why, (documentation) => boolean({ default: false, documentation })),
    whyNoEffect: (isOn) => (isOn ? why : undefined),
  };
}

export function anyText(documentation: string): ConfigDefinition<unknown> {
  return text({ allowed: 'text', documentation, parse: (value) => value });
}
