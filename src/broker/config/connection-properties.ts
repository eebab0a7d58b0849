import { boolean, CONFIG_TYPE, int, long, perListener, text } from './config-definition.ts';
import { RefusedConfigError } from './refused-config-error.ts';

const NO_LIMIT = 2 ** 31 - 1;

const IDLE_MS = long({
  default: 600_000,
  min: 1000,
  documentation:
    'Time without a request after which a connection is closed. Connections on which kafkajs has asked for metadata stay open, up to half of max.connections.',
});

export const CONNECTION_PROPERTIES = {
  'connections.max.idle.ms': {
    ...IDLE_MS,
    allowed: `-1 for never, or ${IDLE_MS.allowed}`,
    parse: (value: string): number => (value.trim() === '-1' ? Number.MAX_SAFE_INTEGER : IDLE_MS.parse(value)),
  },
  ...perListener({
    'max.connections': int({
      default: 10_000,
      min: 1,
      documentation:
        'Maximum client connections. At the limit, idle connections make room, and the heaviest user is rejected first. Lowered to fit `ulimit -n`, with a log message at startup. A listener can have its own lower limit.',
    }),
    'max.connection.creation.rate': int({
      default: NO_LIMIT,
      min: 1,
      documentation: 'Maximum new connections per second. Further ones are queued.',
    }),
    'network.trusted': boolean({
      default: false,
      documentation:
        'Declares that anyone who can reach the listeners is trusted, which silences the warnings about open listeners.',
    }),
  }),
  'max.connections.per.ip': int({
    default: NO_LIMIT,
    min: 0,
    documentation:
      'Maximum connections per IP address (per /64 for IPv6). It is enforced like max.connections, and 0 bans an address.',
  }),
  'max.connections.per.ip.overrides': text({
    default: '',
    type: CONFIG_TYPE.list,
    allowed: 'comma-separated ADDRESS:NUMBER',
    documentation: 'Per-address overrides of max.connections.per.ip. Host names are ignored.',
    parse: parseOverrides,
  }),
  'tls.handshakes.per.second.max': int({
    default: 300,
    min: 1,
    documentation:
      'Maximum TLS handshakes started per second. Each takes about 1 ms on the event loop that also runs Raft. Further clients are queued, round-robin by address.',
  }),
  'connections.unauthenticated.max': int({
    default: 500,
    min: 1,
    documentation:
      'Maximum connections in a TLS handshake or authentication. Above this, the broker closes the oldest such connection from the address that has the most of them.',
  }),
  'connection.authentication.timeout.ms': int({
    default: 20_000,
    min: 100,
    documentation: "Time limit for a client's TLS handshake and authentication.",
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
