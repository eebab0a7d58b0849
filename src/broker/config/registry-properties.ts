/** Properties of the built-in schema registry, and of another one, named as in Confluent's clients. */
import { boolean, CONFIG_TYPE, oneOf, type ParsedConfig, secret, text } from './config-definition.ts';
import { parseEndpoint } from './endpoint.ts';
import { parseServerUrl } from './server-url.ts';

const path = (documentation: string) =>
  text({ allowed: 'a PEM, PKCS12 or JKS file', documentation, parse: (value) => value.trim() });

export const REGISTRY_PROPERTIES = {
  'schema.registry.listener': text({
    allowed: 'host:port',
    documentation:
      'Turns on the built-in schema registry, and serves its HTTP API at this address. The usual port is 8081.',
    parse: parseEndpoint,
  }),
  'schema.registry.security.protocol': oneOf({
    words: ['PLAINTEXT', 'SSL'],
    default: 'PLAINTEXT',
    documentation:
      'SSL enables TLS on schema.registry.listener, configured by listener.name.schema_registry.ssl.* or ssl.*. It must be set if only the registry would take passwords in clear.',
  }),
  'schema.registry.authentication.required': boolean({
    default: false,
    documentation:
      'Rejects anonymous clients of the registry even if a Kafka listener at the same address admits them. Without such a listener, they are always rejected.',
  }),
  'schema.registry.url': text({
    type: CONFIG_TYPE.list,
    allowed: 'comma-separated http(s)://HOST:PORT',
    documentation:
      'Another schema registry, which the export, the command line and the console read instead of the built-in one.',
    parse: (value): readonly string[] => value.split(',').map(parseServerUrl),
  }),
  'schema.registry.basic.auth.user.info': secret('Credentials for schema.registry.url. Never shown.', {
    allowed: 'USER:PASSWORD',
    parse: (value) => value.trim(),
  }),
  'schema.registry.bearer.auth.token': secret('Bearer token for schema.registry.url. Never shown.'),
  'schema.registry.ssl.truststore.location': path(
    "Certificates that schema.registry.url is verified with, instead of Node's.",
  ),
  'schema.registry.ssl.truststore.password': secret('Password of that trust store. Never shown.'),
  'schema.registry.ssl.keystore.location': path('Client certificate and key for schema.registry.url.'),
  'schema.registry.ssl.keystore.password': secret('Password of that key store. Never shown.'),
  'schema.registry.ssl.key.password': secret("Password of the key, if it differs from the key store's. Never shown."),
};

export function hasRegistry(config: ParsedConfig<typeof REGISTRY_PROPERTIES>): boolean {
  return config['schema.registry.listener'] !== undefined || config['schema.registry.url'] !== undefined;
}
