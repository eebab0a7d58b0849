/** The properties of a bucket as text, secrets included, under the names `s3.*`. */
import { Secret } from '../../std/secret.ts';
import type { BrokerConfig } from './broker-config.ts';
import { REMOTE_STORAGE_PREFIX } from './s3-properties.ts';

type Settings = Readonly<Record<string, string>>;

/** For the Iceberg export. */
export function storeSettings(config: BrokerConfig): Settings {
  return settingsUnder(config, '');
}

/** For backup, tiering and restore. The two sets are never mixed, or one server would get the other's keys. */
export function remoteStoreSettings(config: BrokerConfig): Settings {
  const own = settingsUnder(config, REMOTE_STORAGE_PREFIX);
  return Object.keys(own).length > 0 ? own : storeSettings(config);
}

function settingsUnder(config: BrokerConfig, prefix: string): Settings {
  return Object.fromEntries(
    Object.entries(config)
      .filter(([name, value]) => name.startsWith(`${prefix}s3.`) && value !== undefined)
      .map(([name, value]) => [name.slice(prefix.length), value instanceof Secret ? value.reveal() : String(value)]),
  );
}
