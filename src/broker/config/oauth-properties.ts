import { isLoopback } from '../../std/is-loopback.ts';
import { CONFIG_TYPE, int, long, perListener, text } from './config-definition.ts';
import { RefusedConfigError } from './refused-config-error.ts';

const HOUR_MS = 3_600_000;
const SOURCES = 'https://HOST/PATH, or file:///PATH';

export const OAUTH_PROPERTIES = perListener({
  'sasl.oauthbearer.jwks.endpoint.url': text({
    allowed: SOURCES,
    documentation: 'For OAUTHBEARER: the public keys of the identity provider (a JSON Web Key Set).',
    parse: parseSource,
  }),
  'sasl.oauthbearer.jwks.endpoint.refresh.ms': long({
    default: HOUR_MS,
    min: 60_000,
    documentation: 'Interval between reloads of the key set. A token with an unknown key also triggers a reload.',
  }),
  'sasl.oauthbearer.expected.issuer': text({
    allowed: 'the value of the iss claim',
    documentation:
      'Issuer that a token must name. Required for OAUTHBEARER, unlike in Kafka, which accepts any issuer by default.',
    parse: (value) => value.trim(),
  }),
  'sasl.oauthbearer.expected.audience': text({
    type: CONFIG_TYPE.list,
    allowed: 'comma-separated values of the aud claim',
    documentation:
      'Audience that a token must name. Required for OAUTHBEARER, so that tokens issued for other services are rejected.',
    parse: (value) => value.split(',').map((audience) => audience.trim()),
  }),
  'sasl.oauthbearer.sub.claim.name': text({
    default: 'sub',
    allowed: 'a claim name',
    documentation: 'The claim that names the user.',
    parse: (value) => value.trim(),
  }),
  'sasl.oauthbearer.clock.skew.seconds': int({
    default: 30,
    min: 0,
    max: 3600,
    documentation: 'Allowed clock skew between the broker and the identity provider.',
  }),
});

function parseSource(value: string): string {
  const url = URL.parse?.(value.trim()) ?? (URL.canParse(value.trim()) ? new URL(value.trim()) : null);
  if (url === null) throw new RefusedConfigError('It is not a URL');
  const isPlain = url.protocol === 'http:' && isLoopback(url.hostname);
  if (url.protocol === 'https:' || url.protocol === 'file:' || isPlain) return url.href;
  throw new RefusedConfigError('Without HTTPS, an attacker on the network could replace the keys');
}
