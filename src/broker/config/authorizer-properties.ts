import { AclAuthorizer, type AclMap, type Authorizer, NO_AUTHORIZER } from '../security/authorizer.ts';
import { boolean, long, type ParsedConfig, text } from './config-definition.ts';
import { RefusedConfigError } from './refused-config-error.ts';

const AUTHORIZERS = [
  'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
  'kafka.security.authorizer.AclAuthorizer',
];

const STALE_MS_MIN = 5_000;
const STALE_MAX = long({
  default: -1,
  min: -1,
  documentation:
    'A broker whose users and ACLs may be this stale stops serving clients until it catches up; -1: no limit. With a limit, a longer outage of the metadata quorum stops service.',
});

export const AUTHORIZER_PROPERTIES = {
  'authorizer.class.name': text({
    default: '',
    allowed: `${AUTHORIZERS.join(' or ')} (equivalent)`,
    documentation:
      'Enables ACLs (flotilla acls, kafka-acls.sh). If not set, any client that can connect may do anything.',
    parse: (value) => {
      const name = value.trim();
      if (name === '' || AUTHORIZERS.includes(name)) return name;
      throw new RefusedConfigError(
        'Custom authorizers are not supported, and ignoring this one would give every client full access',
      );
    },
  }),
  'super.users': text({
    default: '',
    allowed: 'User:NAME;User:NAME;…',
    documentation: 'Principals that bypass ACLs. Separated by semicolons, because certificate subjects contain commas.',
    parse: (value): ReadonlySet<string> => {
      const names = wordsOf(value, ';');
      const stray = names.find((name) => !/^User:./.test(name));
      if (stray === undefined) return new Set(names);
      throw new RefusedConfigError(`"${stray}" does not begin with User:`);
    },
  }),
  'super.users.listeners': text({
    default: '',
    allowed: 'comma-separated listener names',
    documentation:
      'Listeners on which super.users applies; empty: all. Use it if an identity provider lets users choose their names.',
    parse: (value): ReadonlySet<string> => new Set(wordsOf(value, ',')),
  }),
  'authorizer.stale.max.ms': {
    ...STALE_MAX,
    allowed: `-1, or an integer of at least ${STALE_MS_MIN}`,
    parse: (value: string): number => {
      const ms = STALE_MAX.parse(value);
      if (ms === -1 || ms >= STALE_MS_MIN) return ms;
      throw new RefusedConfigError('It is too short for brokers to confirm that their metadata is current');
    },
  },
  'allow.everyone.if.no.acl.found': boolean({
    default: false,
    documentation: 'Allows all access to a resource that no ACL matches.',
  }),
};

/** `acls` returns the current ACLs from the metadata. */
export function createAuthorizer(config: ParsedConfig<typeof AUTHORIZER_PROPERTIES>, acls: () => AclMap): Authorizer {
  if (config['authorizer.class.name'] === '') return NO_AUTHORIZER;
  const listeners = config['super.users.listeners'];
  return new AclAuthorizer({
    acls,
    superUsers: config['super.users'],
    superUserListeners: listeners.size === 0 ? undefined : listeners,
    allowsIfNoAcl: config['allow.everyone.if.no.acl.found'],
  });
}

function wordsOf(value: string, separator: string): string[] {
  return value
    .split(separator)
    .map((word) => word.trim())
    .filter((word) => word !== '');
}
