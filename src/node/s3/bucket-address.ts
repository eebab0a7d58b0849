import { ObjectStoreError } from '../../std/object-store.ts';
import { type HttpOrigin, parseEndpoint } from '../http/http-exchange.ts';

export interface BucketLocation {
  readonly bucket: string;
  readonly region: string;
  /** `https://HOST` or `http://HOST:PORT`; undefined: Amazon's. */
  readonly endpoint?: string | undefined;
  /** The bucket's name in the path and not before the host's. Default: with an endpoint of one's own, where other names are rarely set up. */
  readonly pathStyle?: boolean | undefined;
}

/** Where requests to a bucket go. */
export interface BucketAddress {
  readonly origin: HttpOrigin;
  /** As the signature has it. */
  readonly host: string;
  /** What paths begin with, without a slash at its end. */
  readonly path: string;
}

/** What the addresses of services in a region end with. */
function awsDomain(region: string): string {
  return `${region}.${region.startsWith('cn-') ? 'amazonaws.com.cn' : 'amazonaws.com'}`;
}

export function bucketAddress({ bucket, region, endpoint, pathStyle }: BucketLocation): BucketAddress {
  if (!/^[A-Za-z0-9][A-Za-z0-9._-]{1,254}$/.test(bucket)) {
    throw new ObjectStoreError('refused', `Not the name of a bucket: ${JSON.stringify(bucket)}`);
  }
  if (!/^[A-Za-z0-9-]+$/.test(region)) {
    throw new ObjectStoreError('refused', `s3.region is not the name of a region: ${JSON.stringify(region)}`);
  }
  const { origin, host, path } = parseEndpoint(
    endpoint ?? `https://s3.${awsDomain(region)}`,
    'AWS_ENDPOINT_URL or s3.endpoint',
  );
  // Amazon's certificate covers one more name before its own, and a bucket's dots would make several.
  if (pathStyle ?? (endpoint !== undefined || bucket.includes('.'))) return { origin, host, path: `${path}/${bucket}` };
  return { origin: { ...origin, hostname: `${bucket}.${origin.hostname}` }, host: `${bucket}.${host}`, path };
}
