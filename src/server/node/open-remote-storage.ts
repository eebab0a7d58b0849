/** The place of `remote.storage.url` on a real machine: loaded only by brokers whose properties name one. */
import type { BrokerConfig } from '../../broker/config/broker-config.ts';
import { remoteStoreSettings } from '../../broker/config/store-settings.ts';
import { RemoteStorage } from '../../modules/remote/remote-storage.ts';
import { openObjectStore, THIS_MACHINE } from '../../node/open-object-store.ts';
import type { BrokerMachine } from '../broker-instance.ts';

export async function openRemoteStorage(
  config: BrokerConfig,
): Promise<NonNullable<BrokerMachine['createRemoteStorage']>> {
  const place = await openObjectStore(config['remote.storage.url']!, remoteStoreSettings(config), THIS_MACHINE);
  return (options) => new RemoteStorage(options, place);
}
