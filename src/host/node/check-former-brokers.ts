import { existsSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import type { BrokerConfig } from '../../broker/config/broker-config.ts';
import { refusal } from '../../broker/config/broker-property.ts';
import { hostedFolder, ID_STEP } from '../../broker/config/host-layout.ts';
import { dataDirectory } from '../../node/disk/data-directory.ts';
import { META_FILE } from '../../raft/identity/store.ts';

/**
 * Looks for the folders of brokers that brokers.per.host no longer includes. Throws if one has partitions, whose replicas
 * would silently go offline. Returns a warning for each of the others.
 */
export function checkFormerBrokers(first: BrokerConfig): string[] {
  const { 'node.id': nodeId, 'brokers.per.host': count } = first;
  const directory = dataDirectory(first['log.dirs']);
  const former = namesIn(directory)
    .flatMap((name) => {
      const id = Number(/\d+$/.exec(name)?.[0]);
      const index = (id - nodeId) / ID_STEP;
      const path = join(directory, name);
      const isFormer = name === hostedFolder(id) && Number.isInteger(index) && index >= count;
      return isFormer && existsSync(join(path, META_FILE)) ? [{ id, index, path }] : [];
    })
    .sort((left, right) => right.index - left.index);
  const used = former.find(({ path }) => namesIn(join(path, 'topics')).some((name) => name !== 'lost+found'));
  if (used !== undefined) {
    throw refusal(
      'brokers.per.host',
      `${count}`,
      `Broker ${used.id} would not start, but still has partitions in ${used.path}`,
      `at least ${used.index + 1}, until "flotilla decommission ${used.id}" has moved them. If the cluster has already replaced that broker, delete the folder`,
    );
  }
  return former.map(
    ({ id, path }) =>
      `Broker ${id} is not started, because brokers.per.host=${count}. Once "flotilla cluster status" no longer lists it, delete ${path}${first['wal.dir'] === undefined ? '' : ' and its folder in wal.dir'}`,
  );
}

/** The broker itself explains a directory that cannot be read. */
function namesIn(path: string): string[] {
  try {
    return readdirSync(path);
  } catch {
    return [];
  }
}
