/** Properties of the Iceberg export, named as in Iceberg's own clients. */

import { BUCKET_URLS, isValidBucketUrl } from '../../std/parse-bucket-url.ts';
import { boolean, long, type ParsedConfig, secret, text } from './config-definition.ts';
import { RefusedConfigError } from './refused-config-error.ts';
import { parseServerUrl } from './server-url.ts';

const GIB = 2 ** 30;

export const LAKE_PROPERTIES = {
  'iceberg.warehouse': text({
    allowed: `${BUCKET_URLS}; or the path of a directory shared by all brokers`,
    documentation:
      'Location of the Apache Iceberg tables of topics with iceberg.enable=true, each under NAMESPACE/TOPIC. With iceberg.catalog.uri, it is used only if neither the catalog nor the namespace has a location, and as the default of iceberg.catalog.warehouse.',
    parse: (value) => {
      const trimmed = value.trim().replace(/\/+$/, '');
      if (isValidBucketUrl(trimmed)) return trimmed;
      if (/^(file:\/\/)?\/./.test(trimmed)) return trimmed;
      throw new RefusedConfigError(
        /^\w+:\/\//.test(trimmed) ? `${trimmed} is not a supported object store URL` : 'It is not an absolute path',
      );
    },
  }),
  'iceberg.catalog.uri': text({
    allowed: 'http(s)://HOST:PORT/PATH, without the trailing /v1',
    documentation: 'REST catalog that manages the exported tables, instead of iceberg.warehouse.',
    parse: parseServerUrl,
  }),
  'iceberg.catalog.warehouse': text({
    allowed: 'a name, URL or ARN, depending on the catalog',
    documentation:
      "Warehouse to request from the catalog. Defaults to iceberg.warehouse, then to the catalog's default.",
    parse: (value) => value.trim(),
  }),
  'iceberg.catalog.prefix': text({
    allowed: 'a percent-encoded path',
    documentation: "Follows /v1/ in the catalog's URLs, unless the catalog overrides it. Defaults to the catalog's.",
    parse: (value) => value.trim().replace(/^\/+|\/+$/g, ''),
  }),
  'iceberg.catalog.headers': secret('HTTP headers for the catalog, such as Polaris-Realm=NAME. Never shown.', {
    allowed: 'NAME=VALUE,...',
    parse: (value) => {
      parseCatalogHeaders(value);
      return value.trim();
    },
  }),
  'iceberg.catalog.token': secret('Bearer token for the catalog. Never shown.'),
  'iceberg.catalog.credential': secret('OAuth2 client credentials for obtaining catalog tokens. Never shown.', {
    allowed: 'CLIENT_ID:CLIENT_SECRET',
    parse: (value) => {
      if (/^[^:]+:./.test(value.trim())) return value.trim();
      throw new RefusedConfigError('It needs a client id and a secret, separated by a colon');
    },
  }),
  'iceberg.catalog.scope': text({
    default: 'catalog',
    allowed: 'space-separated scopes',
    documentation: 'OAuth2 scope requested with iceberg.catalog.credential. Polaris needs PRINCIPAL_ROLE:ALL.',
    parse: (value) => value.trim(),
  }),
  'iceberg.catalog.oauth2-server-uri': text({
    allowed: 'http(s)://HOST:PORT/PATH',
    documentation: "OAuth2 token endpoint. Defaults to the catalog's /v1/oauth/tokens.",
    parse: parseServerUrl,
  }),
  'iceberg.catalog.rest.sigv4-enabled': boolean({
    default: false,
    documentation:
      'Signs catalog requests with AWS SigV4 (Glue, S3 Tables), using credentials from s3.* or the environment.',
  }),
  'iceberg.catalog.rest.signing-name': text({
    default: 'execute-api',
    allowed: 'an AWS service name, such as glue or s3tables',
    documentation: 'Service name for SigV4 signing.',
    parse: (value) => value.trim(),
  }),
  'iceberg.catalog.rest.signing-region': text({
    allowed: 'a region',
    documentation: "Region for SigV4 signing. Defaults to the bucket's region.",
    parse: (value) => value.trim(),
  }),
  'iceberg.namespace': text({
    default: 'kafka',
    allowed: 'letters, digits, - and _; with a catalog, dots separate levels',
    documentation: 'Namespace of the tables.',
    parse: (value) => {
      const trimmed = value.trim();
      if (/^[\w-]+(\.[\w-]+)*$/.test(trimmed)) return trimmed;
      throw new RefusedConfigError('It contains invalid characters');
    },
  }),
  'iceberg.retention.hold.bytes': long({
    default: 10 * GIB,
    min: 0,
    documentation:
      'Maximum bytes per broker kept past retention while awaiting export. Above this, or on a full disk, they are deleted and the table records the gap.',
  }),
};

type LakeProperties = ParsedConfig<typeof LAKE_PROPERTIES>;

export function hasLake(config: Pick<LakeProperties, 'iceberg.warehouse' | 'iceberg.catalog.uri'>): boolean {
  return config['iceberg.warehouse'] !== undefined || config['iceberg.catalog.uri'] !== undefined;
}

export interface PropertyProblem {
  readonly name: keyof typeof LAKE_PROPERTIES;
  readonly why: string;
  readonly allowed: string;
}

/** Finds conflicting properties. Guessing could write tables to the wrong place or with the wrong identity. */
export function lakeProblem(
  config: LakeProperties,
  isSet: (name: keyof typeof LAKE_PROPERTIES) => boolean,
): PropertyProblem | undefined {
  const names = Object.keys(LAKE_PROPERTIES) as (keyof typeof LAKE_PROPERTIES)[];
  const stray = names.find((name) => name.startsWith('iceberg.catalog.') && isSet(name));
  if (stray !== undefined && config['iceberg.catalog.uri'] === undefined) {
    return { name: stray, why: 'No catalog is configured', allowed: 'only together with iceberg.catalog.uri' };
  }
  const proofs = (['iceberg.catalog.token', 'iceberg.catalog.credential'] as const).filter(isSet);
  if (proofs.length + Number(config['iceberg.catalog.rest.sigv4-enabled']) < 2) return undefined;
  return {
    name: proofs[0]!,
    why: 'Another way to authenticate to the catalog is also configured',
    allowed: 'one of iceberg.catalog.token, iceberg.catalog.credential and iceberg.catalog.rest.sigv4-enabled',
  };
}

/** Returns them by their lower-case names. */
export function parseCatalogHeaders(value: string): Record<string, string> {
  const pairs = value.split(',').filter((pair) => pair.trim() !== '');
  return Object.fromEntries(
    pairs.map((pair, index) => {
      const [, name, content] = /^([\w-]+) *= *([ -~]*)$/.exec(pair.trim()) ?? [];
      if (name === undefined) throw new RefusedConfigError(`Header ${index + 1} is not NAME=VALUE in printable ASCII`);
      return [name.toLowerCase(), content!];
    }),
  );
}
