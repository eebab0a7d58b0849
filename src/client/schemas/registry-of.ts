import { RegistryClient } from '../../admin-api/registry-client.ts';
import { REGISTRY_ERROR, RegistryError } from '../../admin-api/registry-error.ts';
import { ErrorCode } from '../../kafka-protocol/error-codes.ts';
import { registryApi } from '../../kafka-protocol/registry-api.ts';
import { LEVEL } from '../../std/feature-level.ts';
import { bufferOf } from '../bytes-as-text.ts';
import { readFeatureLevel } from '../feature-level.ts';
import type { KafkaClient } from '../kafka-client.ts';

/** The cluster's schema registry, over the Kafka port and with the client's permissions. */
export function registryOf(client: KafkaClient): RegistryClient {
  let isKnown = false;
  return new RegistryClient(async ({ method, path, body = new Uint8Array(0) }) => {
    // Any other broker would close the connection.
    isKnown ||= (await readFeatureLevel(client)).highest >= LEVEL.schemas;
    if (!isKnown)
      throw new RegistryError(
        REGISTRY_ERROR.off,
        'The brokers are not of a Flotilla version that has a schema registry',
      );
    const response = await client.ask({
      api: registryApi,
      body: { method, path, body },
      // Another broker may still reach a quorum. A repeated deletion would fail, though.
      codeOf: ({ status }) => (status === 500 && method !== 'DELETE' ? ErrorCode.REQUEST_TIMED_OUT : ErrorCode.NONE),
    });
    return { status: response.status, body: bufferOf(response.body).toString() };
  });
}

export function isRegistryOff(error: unknown): boolean {
  return error instanceof RegistryError && error.code === REGISTRY_ERROR.off;
}
