/** Serves the registry's requests that arrive at the Kafka port. */
import type { RegistryReply } from '../../admin-api/registry-client.ts';
import type { RegistryError } from '../../admin-api/registry-error.ts';
import type { Caller } from '../../broker/http/http-clients.ts';
import { type AnyHandler, defineHandler } from '../../broker/network/dispatch.ts';
import { CLUSTER, TOPIC } from '../../broker/security/rights.ts';
import { registryApi } from '../../kafka-protocol/registry-api.ts';

export interface IncomingRequest {
  readonly method: string;
  /** Percent-encoded, with its query. */
  readonly path: string;
  /** Undefined if the body is larger. */
  readBody(bytesMax: number): Promise<Uint8Array | undefined>;
}

/** Reports every failure in its reply. */
export type Respond = (request: IncomingRequest, caller: Caller) => Promise<RegistryReply>;

export function registryHandler(respond: Respond): AnyHandler {
  return defineHandler({
    api: registryApi,
    access: [TOPIC.describe, TOPIC.write, TOPIC.delete, TOPIC.alterConfigs, CLUSTER.alter],
    async handle({ method, path, body }, context) {
      const reply = await respond(withBody(method, path, body), context);
      return { throttleTimeMs: 0, status: reply.status, body: Buffer.from(reply.body) };
    },
  });
}

export function withBody(method: string, path: string, body: Uint8Array = new Uint8Array(0)): IncomingRequest {
  return { method, path, readBody: async (bytesMax) => (body.length > bytesMax ? undefined : body) };
}

export function errorReply({ status, code, message }: RegistryError): RegistryReply {
  return { status, body: JSON.stringify({ error_code: code, message }) };
}
