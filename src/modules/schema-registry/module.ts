/** The schema registry. Its state is in the cluster metadata; this module checks requests and serves them. */
import type { RegistryClient, RegistryReply } from '../../admin-api/registry-client.ts';
import { REGISTRY_ERROR, RegistryError } from '../../admin-api/registry-error.ts';
import type { BrokerCore, BrokerModule } from '../../broker/module.ts';
import { errorReply, registryHandler } from './registry-handler.ts';

export interface RegistryModule extends BrokerModule {
  /** For other modules, with all permissions. */
  readonly client: RegistryClient | undefined;
}

export type CreateRegistry = (core: BrokerCore) => RegistryModule;

export function schemaRegistryModule(core: BrokerCore, create: CreateRegistry | undefined): RegistryModule {
  if (create !== undefined) return create(core);
  const message = `Broker ${core.cluster.brokerId} has no schema registry: set schema.registry.listener or schema.registry.url`;
  const off = async (): Promise<RegistryReply> => errorReply(new RegistryError(REGISTRY_ERROR.off, message));
  return { client: undefined, start: () => ({ handlers: () => [registryHandler(off)] }) };
}
