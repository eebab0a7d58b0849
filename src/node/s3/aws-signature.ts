/** SigV4 signing for AWS services other than S3. */
import { createHash } from 'node:crypto';
import type { HttpClientRequest } from '../../std/http-client.ts';
import { nodeClock } from '../node-time.ts';
import type { CredentialsSource } from './credentials.ts';
import { encodeQuery, signRequest } from './sign-request.ts';

export interface AwsService {
  readonly credentials: CredentialsSource;
  readonly region: string;
  /** `s3tables`, `glue`, … */
  readonly service: string;
}

export async function signForAws(
  request: HttpClientRequest,
  service: AwsService,
  clock = nodeClock,
): Promise<HttpClientRequest> {
  const url = new URL(request.url);
  const headers = Object.entries(request.headers).map(([name, value]) => [name.toLowerCase(), value]);
  const signed = signRequest(
    {
      method: request.method,
      path: url.pathname,
      query: encodeQuery(Object.fromEntries(url.searchParams)),
      headers: { ...Object.fromEntries(headers), host: url.host },
      payloadHash: createHash('sha256')
        .update(request.body ?? '')
        .digest('hex'),
    },
    await service.credentials(),
    { region: service.region, service: service.service, timeMs: clock.wallMs() },
  );
  return { ...request, headers: signed };
}
