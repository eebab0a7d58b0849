/** Where the tables of exported topics belong, and how to get there. Names are those of Iceberg's own clients. */
import { unservedStore } from '../../std/unserved-store.ts';
import { boolean, long, type ParsedConfig, secret, text } from './config-definition.ts';
import { RefusedConfigError } from './refused-config-error.ts';

const GIB = 2 ** 30;

export const LAKE_PROPERTIES = {
  'iceberg.warehouse': text({
    allowed: 's3://BUCKET or s3://BUCKET/FOLDER, or the path of a folder that all brokers share',
    documentation:
      'Where topics with iceberg.enable=true become Apache Iceberg tables, in a folder NAMESPACE/TOPIC each. With iceberg.catalog.uri the catalog chooses the folders, and this is only the default of iceberg.catalog.warehouse.',
    parse: (value) => {
      const trimmed = value.trim().replace(/\/+$/, '');
      if (/^s3:\/\/[a-z0-9][a-z0-9.-]+(\/.*)?$/.test(trimmed)) return trimmed;
      if (/^(file:\/\/)?\/./.test(trimmed)) return trimmed;
      throw new RefusedConfigError(
        unservedStore(trimmed) ??
          (/^\w+:\/\//.test(trimmed) ? `${trimmed} is of another kind of store` : 'It is not an absolute path'),
      );
    },
  }),
  'iceberg.catalog.uri': text({
    allowed: 'http(s)://HOST:PORT/PATH, up to where /v1 follows',
    documentation: 'REST catalog that keeps the tables of exported topics, in place of iceberg.warehouse.',
    parse: (value) => parseAddress(value),
  }),
  'iceberg.catalog.warehouse': text({
    allowed: 'what the catalog calls it: a name, an address or an ARN',
    documentation:
      "Which of the catalog's warehouses. If not set: iceberg.warehouse, or else the catalog's own choice.",
    parse: (value) => value.trim(),
  }),
  'iceberg.catalog.token': secret('Bearer token for the catalog. Never shown.'),
  'iceberg.catalog.credential': secret('Exchanged for tokens (OAuth2 client credentials). Never shown.', {
    allowed: 'CLIENT_ID:CLIENT_SECRET',
    parse: (value) => {
      if (/^[^:]+:./.test(value.trim())) return value.trim();
      throw new RefusedConfigError('It has no colon between two parts');
    },
  }),
  'iceberg.catalog.scope': text({
    default: 'catalog',
    allowed: 'a scope, or several with spaces between them',
    documentation: 'Scope of the tokens that iceberg.catalog.credential is exchanged for.',
    parse: (value) => value.trim(),
  }),
  'iceberg.catalog.oauth2-server-uri': text({
    allowed: 'http(s)://HOST:PORT/PATH',
    documentation: "Where tokens are given out. If not set: the catalog's own /v1/oauth/tokens.",
    parse: (value) => parseAddress(value),
  }),
  'iceberg.catalog.rest.sigv4-enabled': boolean({
    default: false,
    documentation:
      'Signs requests to the catalog as AWS wants it (Glue, S3 Tables), with the credentials that s3.* or the environment give.',
  }),
  'iceberg.catalog.rest.signing-name': text({
    default: 'execute-api',
    allowed: 'a service of AWS: glue, s3tables',
    documentation: 'Service that requests are signed for.',
    parse: (value) => value.trim(),
  }),
  'iceberg.catalog.rest.signing-region': text({
    allowed: 'a region',
    documentation: 'Region that requests are signed for; that of the bucket, if not set.',
    parse: (value) => value.trim(),
  }),
  'iceberg.namespace': text({
    default: 'kafka',
    allowed: 'letters, digits, - and _; with a catalog also dots between the levels',
    documentation: 'Namespace of the tables.',
    parse: (value) => {
      const trimmed = value.trim();
      if (/^[\w-]+(\.[\w-]+)*$/.test(trimmed)) return trimmed;
      throw new RefusedConfigError('It has other characters');
    },
  }),
  'iceberg.retention.hold.bytes': long({
    default: 10 * GIB,
    min: 0,
    documentation:
      'Bytes of this broker that retention would delete and that wait until they are exported. Beyond it, or when the disk is full, they are deleted and missing in the table, which says so.',
  }),
};

type LakeProperties = ParsedConfig<typeof LAKE_PROPERTIES>;

/** Whether tables have a place, so that topics can be exported. */
export function hasLake(config: Pick<LakeProperties, 'iceberg.warehouse' | 'iceberg.catalog.uri'>): boolean {
  return config['iceberg.warehouse'] !== undefined || config['iceberg.catalog.uri'] !== undefined;
}

export interface PropertyProblem {
  readonly name: keyof typeof LAKE_PROPERTIES;
  readonly why: string;
  readonly allowed: string;
}

/** What can not be meant together: a broker that guessed would write tables to another place, or ask for them as somebody else. */
export function lakeProblem(
  config: LakeProperties,
  isSet: (name: keyof typeof LAKE_PROPERTIES) => boolean,
): PropertyProblem | undefined {
  const names = Object.keys(LAKE_PROPERTIES) as (keyof typeof LAKE_PROPERTIES)[];
  const stray = names.find((name) => name.startsWith('iceberg.catalog.') && isSet(name));
  if (stray !== undefined && config['iceberg.catalog.uri'] === undefined) {
    return { name: stray, why: 'There is no catalog', allowed: 'only together with iceberg.catalog.uri' };
  }
  const proofs = (['iceberg.catalog.token', 'iceberg.catalog.credential'] as const).filter(isSet);
  if (proofs.length + Number(config['iceberg.catalog.rest.sigv4-enabled']) < 2) return undefined;
  return {
    name: proofs[0]!,
    why: 'There is another way to prove who asks the catalog',
    allowed: 'one of iceberg.catalog.token, iceberg.catalog.credential and iceberg.catalog.rest.sigv4-enabled',
  };
}

function parseAddress(value: string): string {
  const trimmed = value.trim().replace(/\/+$/, '');
  if (/^https?:\/\/[^/\s@?#]+(\/[^\s?#]*)?$/.test(trimmed) && URL.canParse(trimmed)) return trimmed;
  throw new RefusedConfigError(
    trimmed.includes('@') ? 'It has a user or a password' : 'It is not the address of a server',
  );
}
