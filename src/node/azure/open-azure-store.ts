import { Readable } from 'node:stream';
import type { ContainerClient, IHttpClient } from '@azure/storage-blob';
import type { ObjectStore } from '../../std/object-store.ts';
import type { AzureUrl } from '../../std/parse-bucket-url.ts';
import type { Attempt } from '../cloud/cloud-api.ts';
import { CloudClient } from '../cloud/cloud-client.ts';
import { CloudObjectStore } from '../cloud/cloud-object-store.ts';
import type { CloudSurroundings } from '../cloud/cloud-surroundings.ts';
import { optionalPackage } from '../cloud/optional-package.ts';
import type { CloudSettings } from '../cloud/token-source.ts';
import { AzureApi } from './azure-api.ts';
import { findAzureAccess } from './find-azure-access.ts';

export async function openAzureStore(
  url: AzureUrl,
  settings: CloudSettings,
  surroundings: CloudSurroundings,
): Promise<ObjectStore> {
  const sdk = await optionalPackage('Azure storage', import('@azure/storage-blob'));
  const { endpoint, method, tokens } = await findAzureAccess(url, settings, surroundings);
  const address = `${endpoint}/${url.bucket}`;
  // A client lives for one attempt, whose credentials and deadline it has.
  const containerFor = ({ secret, send }: Attempt): ContainerClient => {
    const options = { httpClient: httpClientOf(send), retryOptions: { maxTries: 1 } };
    if (method === 'sas') return new sdk.ContainerClient(`${address}?${secret}`, undefined, options);
    const credential =
      method === 'key'
        ? new sdk.StorageSharedKeyCredential(url.account, secret)
        : { getToken: async () => ({ token: secret, expiresOnTimestamp: Number.MAX_SAFE_INTEGER }) };
    return new sdk.ContainerClient(address, credential, options);
  };
  return new CloudObjectStore(new AzureApi(url.location, containerFor), new CloudClient(tokens, surroundings.limits));
}

/** The library builds, signs and parses requests, and our connections carry them. */
function httpClientOf(send: Attempt['send']): IHttpClient {
  return {
    async sendRequest(request) {
      const { method, url } = request;
      const body: Uint8Array[] = typeof request.body === 'function' ? await request.body().toArray() : [];
      const answer = await send({ method, url, headers: request.headers.toJson(), body });
      // The library does not export its class for headers.
      const headers = request.headers.clone();
      for (const name of headers.headerNames()) headers.remove(name);
      for (const [name, value] of Object.entries(answer.headers)) headers.set(name, String(value));
      const isListing = new URL(url).searchParams.has('comp');
      // A download takes its bytes from `answer`, so its stream stays empty and never ends.
      const content =
        request.streamResponseStatusCodes?.size && answer.status < 300
          ? { readableStreamBody: isListing ? Readable.from([answer.body]) : new Readable({ read: () => undefined }) }
          : { bodyAsText: new TextDecoder().decode(answer.body) };
      return { request, status: answer.status, headers, ...content };
    },
  };
}
