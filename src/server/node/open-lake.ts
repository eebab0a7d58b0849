/** The export of topics on a real machine: loaded only by brokers whose properties say where tables belong. */
import type { BrokerConfig } from '../../broker/config/broker-config.ts';
import { storeSettings } from '../../broker/config/store-settings.ts';
import type { CreateExports } from '../../modules/lake/module.ts';
import { createTopicExports, type TablePlace } from '../../modules/lake/topic-exports.ts';
import { openObjectStore, THIS_MACHINE } from '../../node/open-object-store.ts';
import { openCatalog } from './open-catalog.ts';
import { createTableEncoder } from './table-encoder.ts';

export async function openLake(config: BrokerConfig): Promise<CreateExports> {
  const place = await openPlace(config);
  const lake = { encoder: createTableEncoder(), ...place };
  return (options) => createTopicExports(options, lake);
}

async function openPlace(config: BrokerConfig): Promise<TablePlace> {
  const uri = config['iceberg.catalog.uri'];
  if (uri !== undefined) return { catalog: await openCatalog(config, uri, THIS_MACHINE) };
  const { store, prefix } = await openObjectStore(config['iceberg.warehouse']!, storeSettings(config), THIS_MACHINE, {
    isShared: true,
  });
  return { warehouse: { store, folder: prefix.replace(/\/$/, '') } };
}
