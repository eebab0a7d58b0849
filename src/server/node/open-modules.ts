import type { BrokerConfig } from '../../broker/config/broker-config.ts';
import { hasLake } from '../../broker/config/lake-properties.ts';
import { hasRegistry } from '../../broker/config/registry-properties.ts';
import { remoteStoreSettings } from '../../broker/config/store-settings.ts';
import type { HttpServer } from '../../std/http.ts';
import type { OpenStore } from '../../std/object-store.ts';
import type { BrokerMachine } from '../broker-machine.ts';
import { createModules, type ModuleOptions } from '../modules.ts';

export interface OpenModules extends Pick<BrokerMachine, 'createModules'> {
  close(): Promise<void> | undefined;
}

/** The modules on a real machine. Code for buckets, tables and schemas is loaded only by a broker that needs it. */
export async function openModules(config: BrokerConfig, registryHttp: HttpServer): Promise<OpenModules> {
  const openStore: OpenStore = async (address) => {
    const { openObjectStore, THIS_MACHINE } = await import('../../node/open-object-store.ts');
    return openObjectStore(address, remoteStoreSettings(config), THIS_MACHINE);
  };
  const createExports = hasLake(config) ? await (await import('./open-lake.ts')).openLake(config) : undefined;
  const registry = hasRegistry(config)
    ? (await import('./open-registry.ts')).openRegistry(config, registryHttp)
    : undefined;
  const createRemoteStorage = await openRemoteStorage(config['remote.storage.url'], openStore);
  const options = { openStore, createExports, createRegistry: registry?.create, createRemoteStorage };
  return { createModules: (core) => createModules(core, options), close: () => registry?.close() };
}

async function openRemoteStorage(
  url: string | undefined,
  openStore: OpenStore,
): Promise<ModuleOptions['createRemoteStorage']> {
  if (url === undefined) return undefined;
  const { RemoteStorage } = await import('../../modules/backup/remote-storage.ts');
  const place = await openStore(url);
  return (core) => new RemoteStorage(core, place);
}
