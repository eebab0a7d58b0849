import type { TlsVersion } from '../../std/tls-settings.ts';
import { parseCipherSuites, SERVED_CIPHER_SUITES } from './cipher-suites.ts';
import { boolean, CONFIG_TYPE, oneOf, perListener, secret, text } from './config-definition.ts';
import { PrincipalMapping } from './principal-mapping.ts';
import { RefusedConfigError } from './refused-config-error.ts';

const TLS_VERSIONS: readonly TlsVersion[] = ['TLSv1.2', 'TLSv1.3'];
const FORMATS = 'Ignored: the format is detected from the file. Unsupported types are rejected.';

export const SSL_PROPERTIES = perListener({
  'ssl.keystore.location': text({
    allowed: 'a file',
    documentation: "The broker's private key and certificates: PEM, PKCS12 or JKS. Reloaded when the file changes.",
    parse: path,
  }),
  'ssl.keystore.password': secret('Password of ssl.keystore.location. Never shown.'),
  'ssl.key.password': secret('Password of the private key, if it has one of its own. Never shown.'),
  'ssl.keystore.type': storeType(FORMATS),
  'ssl.keystore.key': secret('Private key as PEM text (PKCS#8), in place of ssl.keystore.location. Never shown.', {
    allowed: 'PEM text',
    parse: (value) => pem(value, 'PRIVATE KEY'),
  }),
  'ssl.keystore.certificate.chain': text({
    allowed: 'PEM text',
    documentation: 'Certificate chain for ssl.keystore.key.',
    parse: (value) => pem(value, 'CERTIFICATE'),
  }),
  'ssl.truststore.location': text({
    allowed: 'a file',
    documentation:
      'CA certificates trusted to sign client certificates: PEM, PKCS12 or JKS. When the file changes, clients must present their certificates again within a minute.',
    parse: path,
  }),
  'ssl.truststore.password': secret('Password of ssl.truststore.location. Never shown.'),
  'ssl.truststore.type': storeType(FORMATS),
  'ssl.truststore.certificates': text({
    allowed: 'PEM text',
    documentation: 'Trusted CA certificates as PEM text, instead of ssl.truststore.location.',
    parse: (value) => pem(value, 'CERTIFICATE'),
  }),
  'ssl.crl.location': text({
    allowed: 'a file',
    documentation:
      'Revocation lists (PEM) for all trusted CAs, reloaded when the file changes. If a list has expired, all client certificates are rejected.',
    parse: path,
  }),
  'ssl.client.auth': oneOf({
    words: ['none', 'requested', 'required'],
    default: 'none',
    anyCase: true,
    documentation:
      'Whether clients must present a certificate. As in Kafka, SASL_SSL listeners use only listener.name.NAME.ssl.client.auth.',
  }),
  'ssl.enabled.protocols': text({
    default: TLS_VERSIONS.join(','),
    type: CONFIG_TYPE.list,
    allowed: `one or both of ${TLS_VERSIONS.join(' and ')}`,
    documentation: 'Enabled TLS versions.',
    parse: (value) => {
      const versions = value.split(',').map((each) => each.trim());
      const stranger = versions.find((version) => !TLS_VERSIONS.includes(version as TlsVersion));
      if (stranger !== undefined) throw new RefusedConfigError(`${stranger || 'An empty name'} is not supported`);
      return versions as readonly TlsVersion[];
    },
  }),
  'ssl.cipher.suites': text({
    default: '',
    type: CONFIG_TYPE.list,
    allowed: SERVED_CIPHER_SUITES,
    documentation:
      "Comma-separated cipher suites; empty: Node's defaults, which for TLS 1.2 include CBC and RSA key exchange.",
    parse: parseCipherSuites,
  }),
  'ssl.principal.mapping.rules': text({
    default: 'DEFAULT',
    type: CONFIG_TYPE.list,
    allowed: 'comma-separated rules: DEFAULT, or RULE:PATTERN/REPLACEMENT/ optionally followed by L or U',
    documentation: 'Rules that map a certificate subject to a principal name.',
    parse: (value) => PrincipalMapping.parse(value),
  }),
  'ssl.allow.dn.changes': boolean({
    default: false,
    documentation: 'Allows a reloaded certificate to have a different subject.',
  }),
  'ssl.allow.san.changes': boolean({
    default: false,
    documentation: 'Allows a reloaded certificate to have different subject alternative names.',
  }),
});

function storeType(documentation: string) {
  const words = ['PEM', 'PKCS12', 'JKS'];
  return text({
    allowed: words.join(', '),
    documentation,
    parse: (value) => {
      const given = value.trim().toUpperCase();
      if (!words.includes(given)) throw new RefusedConfigError('This key store type is not supported');
      return given;
    },
  });
}

function path(value: string): string {
  const trimmed = value.trim();
  if (trimmed === '') throw new RefusedConfigError('It is empty');
  return trimmed;
}

function pem(value: string, label: string): string {
  if (value.includes(`${label}-----`)) return value;
  throw new RefusedConfigError(`It has no line -----BEGIN ${label}-----`);
}
