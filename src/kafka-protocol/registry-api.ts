import { defineApi } from './api.ts';
import { bytes, int16, int32, string } from './schema.ts';

/** Carries a request of the schema registry's HTTP API, so that Flotilla's own programs need only the Kafka port. */
export const registryApi = defineApi({
  key: 10_006,
  name: 'SchemaRegistry',
  versions: '0',
  isPrivate: true,
  flexible: '0+',
  request: { method: string('0+'), path: string('0+'), body: bytes('0+') },
  response: { throttleTimeMs: int32('0+'), status: int16('0+'), body: bytes('0+') },
});
