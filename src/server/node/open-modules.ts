import type { BrokerConfig } from '../../broker/config/broker-config.ts';
import { hasLake } from '../../broker/config/lake-properties.ts';
import { remoteStoreSettings } from '../../broker/config/store-settings.ts';
import type { OpenStore } from '../../std/object-store.ts';
import type { BrokerMachine } from '../broker-machine.ts';
import { createModules } from '../modules.ts';

/** The modules on a real machine. Code for buckets and tables is loaded only by a broker that needs it. */
export async function openModules(config: BrokerConfig): Promise<BrokerMachine['createModules']> {
  const openStore: OpenStore = async (address) => {
    const { openObjectStore, THIS_MACHINE } = await import('../../node/open-object-store.ts');
    return openObjectStore(address, remoteStoreSettings(config), THIS_MACHINE);
  };
  const createExports = hasLake(config) ? await (await import('./open-lake.ts')).openLake(config) : undefined;
  const url = config['remote.storage.url'];
  if (url === undefined) return (core) => createModules(core, { openStore, createExports });
  const { RemoteStorage } = await import('../../modules/remote/remote-storage.ts');
  const place = await openStore(url);
  return (core) =>
    createModules(core, { openStore, createExports, createRemoteStorage: () => new RemoteStorage(core, place) });
}
