/** Logins with tokens of an identity provider, by Kafka's names. */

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
    documentation: 'The keys are read again after so long, and when a token names an unknown one.',
  }),
  'sasl.oauthbearer.expected.issuer': text({
    allowed: 'the claim iss of tokens',
    documentation:
      'Who has to have issued a token. Must be set for OAUTHBEARER; Kafka takes those of everybody otherwise.',
    parse: (value) => value.trim(),
  }),
  'sasl.oauthbearer.expected.audience': text({
    type: CONFIG_TYPE.list,
    allowed: 'one of the claim aud of tokens, or several with commas between them',
    documentation:
      'For whom a token has to be. Must be set for OAUTHBEARER: otherwise every token that the issuer gave to anybody would do.',
    parse: (value) => value.split(',').map((audience) => audience.trim()),
  }),
  'sasl.oauthbearer.sub.claim.name': text({
    default: 'sub',
    allowed: 'a claim of tokens',
    documentation: 'The claim that names the user.',
    parse: (value) => value.trim(),
  }),
  'sasl.oauthbearer.clock.skew.seconds': int({
    default: 30,
    min: 0,
    max: 3600,
    documentation: 'How far the clock of the identity provider may be off.',
  }),
});

function parseSource(value: string): string {
  const url = URL.parse?.(value.trim()) ?? (URL.canParse(value.trim()) ? new URL(value.trim()) : null);
  if (url === null) throw new RefusedConfigError('It is no address');
  const isPlain = url.protocol === 'http:' && isLoopback(url.hostname);
  if (url.protocol === 'https:' || url.protocol === 'file:' || isPlain) return url.href;
  throw new RefusedConfigError('Whoever is on the way could put keys of their own there');
}
