import { RegistryClient } from '../../admin-api/registry-client.ts';
import { REGISTRY_ERROR, RegistryError } from '../../admin-api/registry-error.ts';
import { ErrorCode } from '../../kafka-protocol/error-codes.ts';
import { registryApi } from '../../kafka-protocol/registry-api.ts';
import { bufferOf } from '../bytes-as-text.ts';
import { OWN_BROKERS, speaksToFlotilla } from '../feature-level.ts';
import type { KafkaClient } from '../kafka-client.ts';

/** The cluster's schema registry, over the Kafka port and with the client's permissions. */
export function registryOf(client: KafkaClient): RegistryClient {
  let isKnown = false;
  return new RegistryClient(async ({ method, path, body = new Uint8Array(0) }) => {
    isKnown ||= await speaksToFlotilla(client);
    if (!isKnown)
      throw new RegistryError(REGISTRY_ERROR.off, `The brokers have no schema registry, which needs ${OWN_BROKERS}`);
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
