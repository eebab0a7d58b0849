/** How many clients may come, and how fast: what one of them uses up is taken from all others. */
import { boolean, CONFIG_TYPE, int, perListener, text } from './config-definition.ts';
import { RefusedConfigError } from './refused-config-error.ts';

const NO_LIMIT = 2 ** 31 - 1;

export const CONNECTION_PROPERTIES = {
  ...perListener({
    'max.connections': int({
      default: 10_000,
      min: 1,
      documentation:
        'Connections of clients at a time; further ones are closed at once. Fewer where the process may not have so many files and connections open (`ulimit -n`), which the broker says at its start. A listener can have a limit of its own within it.',
    }),
    'max.connection.creation.rate': int({
      default: NO_LIMIT,
      min: 1,
      documentation: 'New connections a second; further ones wait unread until it is their turn.',
    }),
    'network.trusted': boolean({
      default: false,
      documentation:
        'States that everybody who can reach the listeners may do what they let him do, and silences the warnings of open listeners.',
    }),
  }),
  'max.connections.per.ip': int({
    default: NO_LIMIT,
    min: 0,
    documentation:
      'Connections of one address at a time; further ones are closed at once. An IPv6 client counts by its /64.',
  }),
  'max.connections.per.ip.overrides': text({
    default: '',
    type: CONFIG_TYPE.list,
    allowed: 'ADDRESS:NUMBER with commas between several',
    documentation: 'Addresses for which another number holds. Host names have no effect.',
    parse: parseOverrides,
  }),
  'tls.handshakes.per.second.max': int({
    default: 300,
    min: 1,
    documentation:
      'TLS handshakes begun a second. Each takes about a millisecond of the event loop that also keeps the brokers together; further clients wait unread, addresses in turns.',
  }),
  'connections.unauthenticated.max': int({
    default: 500,
    min: 1,
    documentation:
      'Clients at a time that have begun their TLS handshake or login and not finished. Above, the oldest of the address that has most of them is closed.',
  }),
  'connection.authentication.timeout.ms': int({
    default: 20_000,
    min: 100,
    documentation: 'How long a client may take for its TLS handshake and login.',
  }),
};

function parseOverrides(value: string): ReadonlyMap<string, number> {
  const limits = new Map<string, number>();
  for (const part of value.split(',').map((each) => each.trim())) {
    if (part === '') continue;
    const match = /^\[?([^\]]+)\]?:(\d{1,9})$/.exec(part);
    if (match === null) throw new RefusedConfigError(`"${part}" is not ADDRESS:NUMBER`);
    limits.set(match[1]!, Number(match[2]));
  }
  return limits;
}
