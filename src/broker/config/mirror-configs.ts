/** The configs in which `flotilla mirror` keeps its state. */
import { LEVEL } from '../../std/feature-level.ts';
import { MIRROR_CONFIG, MIRROR_GROUP_CONFIG, MIRROR_GROUP_STATES } from '../../std/mirror-configs.ts';
import { type ConfigDefinition, long, oneOf, text } from './config-definition.ts';
import { RefusedConfigError } from './refused-config-error.ts';

export const MIRROR_TOPIC_CONFIGS = {
  [MIRROR_CONFIG.lateOffsets]: offsets(
    "Set by flotilla mirror copy-late: the source's offset up to which each partition has its late records.",
  ),
  [MIRROR_CONFIG.promotedOffsets]: offsets(
    'Set by flotilla mirror promote: the offset at which each partition has stopped following its source.',
  ),
  [MIRROR_CONFIG.servers]: anyText("Set by flotilla mirror run: the source's bootstrap servers."),
  [MIRROR_CONFIG.topicId]: anyText(
    "Set by flotilla mirror run: the id of the source's topic. Until the promotion, only the mirror can write here, and records are deleted when the source deletes them.",
  ),
  [MIRROR_CONFIG.syncedMs]: own(
    long({
      default: 0,
      min: 0,
      documentation: 'Set by flotilla mirror run on a compacted topic: no tombstone from before this time is missing.',
    }),
  ),
};

export const MIRROR_GROUP_CONFIGS: Readonly<Record<string, ConfigDefinition<unknown>>> = {
  [MIRROR_GROUP_CONFIG]: {
    ...own(
      oneOf({
        words: MIRROR_GROUP_STATES,
        default: 'none',
        documentation:
          "Set by flotilla mirror. While it is `following` or `promoting`, the group's consumers wait. It can only move on in this order, or be deleted.",
      }),
    ),
    mayFollow: (earlier, later) => rankOf(later) >= rankOf(earlier),
  },
};

function rankOf(state: string): number {
  return (MIRROR_GROUP_STATES as readonly string[]).indexOf(state);
}

function own<Value>(
  definition: ConfigDefinition<Value>,
): ConfigDefinition<Value> & { readonly synonyms: readonly never[] } {
  return { ...definition, levelOf: () => LEVEL.mirrors, synonyms: [] };
}

function anyText(documentation: string): ReturnType<typeof own<string>> {
  return own(text({ default: '', allowed: 'any text', documentation, parse: (value) => value }));
}

function offsets(documentation: string): ReturnType<typeof own<string>> {
  const parse = (value: string): string => {
    if (value === '' || value.split(',').every((each) => /^\d{1,16}$/.test(each))) return value;
    throw new RefusedConfigError('It is not a list of offsets');
  };
  return own(text({ default: '', allowed: 'one offset for each partition, with commas', documentation, parse }));
}
