import { ObjectStoreError } from '../../std/object-store.ts';
import { type HttpOrigin, parseEndpoint } from '../http/http-exchange.ts';

export interface BucketLocation {
  readonly bucket: string;
  readonly region: string;
  /** `https://HOST` or `http://HOST:PORT`; undefined: Amazon's. */
  readonly endpoint?: string | undefined;
  /** Puts the bucket in the path. The default with a custom endpoint, which rarely has per-bucket DNS names. */
  readonly pathStyle?: boolean | undefined;
}

export interface BucketAddress {
  readonly origin: HttpOrigin;
  /** The Host header that is signed. */
  readonly host: string;
  /** The path prefix, without a trailing slash. */
  readonly path: string;
}

/** The regions outside amazonaws.com, by the start of their names. */
const DOMAINS = [
  ['cn-', 'amazonaws.com.cn'],
  ['eusc-', 'amazonaws.eu'],
  ['eu-isoe-', 'cloud.adc-e.uk'],
  ['us-iso-', 'c2s.ic.gov'],
  ['us-isob-', 'sc2s.sgov.gov'],
  ['us-isof-', 'csp.hci.ic.gov'],
] as const;

function awsDomain(region: string): string {
  const domain = DOMAINS.find(([start]) => region.startsWith(start))?.[1] ?? 'amazonaws.com';
  return `${region}.${domain}`;
}

export function bucketAddress({ bucket, region, endpoint, pathStyle }: BucketLocation): BucketAddress {
  if (!/^[A-Za-z0-9][A-Za-z0-9._-]{1,254}$/.test(bucket)) {
    throw new ObjectStoreError('refused', `Invalid bucket name: ${JSON.stringify(bucket)}`);
  }
  if (!/^[A-Za-z0-9-]+$/.test(region)) {
    throw new ObjectStoreError('refused', `s3.region is not a valid region name: ${JSON.stringify(region)}`);
  }
  const { origin, host, path } = parseEndpoint(
    endpoint ?? `https://s3.${awsDomain(region)}`,
    'AWS_ENDPOINT_URL or s3.endpoint',
  );
  // Amazon's wildcard certificate covers only one label, so a bucket name with dots needs path style.
  if (pathStyle ?? (endpoint !== undefined || bucket.includes('.'))) return { origin, host, path: `${path}/${bucket}` };
  return { origin: { ...origin, hostname: `${bucket}.${origin.hostname}` }, host: `${bucket}.${host}`, path };
}
