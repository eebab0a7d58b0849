import { int, long, text } from './config-definition.ts';

const MIB = 1024 * 1024;

export const RACK_AWARE_SELECTOR = 'org.apache.kafka.common.replica.RackAwareReplicaSelector';

export const FETCH_PROPERTIES = {
  'max.incremental.fetch.session.cache.slots': int({
    default: 1000,
    min: 0,
    documentation: 'Maximum fetch sessions on this broker. Consumers without a session send full requests.',
  }),
  'fetch.session.cache.bytes': long({
    default: 128 * MIB,
    min: 0,
    documentation:
      'Maximum memory of all fetch sessions, at about 512 bytes per partition. One session may take a quarter of it.',
  }),
  'replica.selector.class': {
    ...text({
      default: '',
      allowed: `empty, or ${RACK_AWARE_SELECTOR}`,
      documentation:
        'If set, a leader sends a consumer to an in-sync follower whose broker.rack is the client.rack of the consumer.',
      parse: (value): string => value.trim(),
    }),
    whyNoEffect: (name: string): string | undefined =>
      name === '' || name === RACK_AWARE_SELECTOR
        ? undefined
        : `Leaders serve all consumers, because the only selector is ${RACK_AWARE_SELECTOR}`,
  },
};
