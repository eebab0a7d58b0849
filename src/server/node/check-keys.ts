/** Checks keys and passwords before anything starts, because the listeners that need them open last. */
import type { BrokerConfig } from '../../broker/config/broker-config.ts';
import { definitionOf } from '../../broker/config/broker-property.ts';
import { RAFT_LISTENER } from '../../broker/config/listener.ts';
import { tlsSettingsOf } from '../../broker/config/listener-tls.ts';
import { httpAddress } from '../../broker/http/http-access.ts';
import { clientAddress } from '../../broker/network/client-address.ts';
import { exposedFiles } from '../../node/disk/exposed-files.ts';
import { pathsOf, readTlsMaterial, TlsFilesError } from '../../node/tls/tls-material.ts';
import { propertiesFileOf } from './read-config.ts';

/** Returns warnings. Throws a {@link TlsFilesError} if a key is unusable or world-writable. */
export async function checkKeys(config: BrokerConfig, source: string): Promise<string[]> {
  const listeners = [...config.listeners.map((listener) => clientAddress(config, listener)), httpAddress(config)];
  const settings = listeners.flatMap(({ tls }) => (tls === undefined ? [] : [tls]));
  if (config['raft.tls.mode'] !== 'off') settings.push(tlsSettingsOf(config, RAFT_LISTENER));
  for (const each of settings) await readTlsMaterial(each);

  const keys = await exposedFiles(settings.flatMap(({ keyStore }) => pathsOf({ keyStore })));
  const replaceable = keys.find(({ isWritable }) => isWritable);
  if (replaceable !== undefined) {
    throw new TlsFilesError(
      `Any user of this machine can replace the key in ${replaceable.path}. Protect it with chmod 600`,
    );
  }
  const secrets = [...config.fileValues.keys()].filter(
    (name) => definitionOf(name)?.isSecret === true && !config.references.has(name),
  );
  const file = propertiesFileOf(source);
  const files = secrets.length === 0 || file === undefined ? [] : await exposedFiles([file]);
  return [...keys, ...files].map(
    ({ path }) => `Any user of this machine can read the secrets in ${path}. Protect it with chmod 600`,
  );
}
