/** Schemas of each format with references, rules, settings, and versions that are deleted in both ways. */
import { RegistryClient } from '../../src/admin-api/registry-client.ts';
import { registryApi } from '../../src/kafka-protocol/registry-api.ts';
import { ask } from './known-data.ts';

export function registryAt(port: number): RegistryClient {
  return new RegistryClient(async ({ method, path, body = new Uint8Array(0) }) => {
    const answer = await ask(port, registryApi, 0, { method, path, body });
    return { status: answer.status, body: `${Buffer.from(answer.body)}` };
  });
}

export async function writeSchemas(port: number, part: string): Promise<void> {
  const registry = registryAt(port);
  const register = (subject: string, body: object): Promise<unknown> =>
    registry.call('POST', `/subjects/${part}-${subject}/versions`, body);
  await register('money', {
    schemaType: 'PROTOBUF',
    schema: `syntax = "proto3"; message Money { int64 ${part} = 1; }`,
  });
  await register('order', {
    schemaType: 'PROTOBUF',
    schema: 'syntax = "proto3"; import "money.proto"; message Order { Money total = 1; }',
    references: [{ name: 'money.proto', subject: `${part}-money`, version: 1 }],
    metadata: { properties: { owner: 'shop' } },
    ruleSet: { domainRules: [{ name: 'positive', kind: 'CONDITION', type: 'CEL', mode: 'WRITE', expr: 'true' }] },
  });
  await register('json', { schemaType: 'JSON', schema: JSON.stringify({ title: `${part} é`, type: 'object' }) });
  await registry.call('PUT', `/mode/${part}-json`, { mode: 'READONLY' });
  await registry.call('PUT', `/config/${part}-avro`, { compatibility: 'NONE', normalize: true });
  for (const size of [1, 2, 3]) await register('avro', { schema: JSON.stringify({ type: 'fixed', name: part, size }) });
  for (const path of ['2', '3', '3?permanent=true'])
    await registry.call('DELETE', `/subjects/${part}-avro/versions/${path}`);
}

export async function readSchemas(port: number): Promise<unknown[]> {
  const registry = registryAt(port);
  const paths = ['first', 'last'].flatMap((part) => [`/mode/${part}-json`, `/config/${part}-avro`]);
  const stored = await Promise.all(['/schemas?deleted=true', ...paths].map((path) => registry.call('GET', path)));
  // A known schema is found by the hash that its release stored.
  const schema = JSON.stringify({ type: 'fixed', name: 'first', size: 1 });
  return [...stored, await registry.call('POST', '/subjects/first-avro', { schema })];
}
