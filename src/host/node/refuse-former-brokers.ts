import { existsSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import type { BrokerConfig } from '../../broker/config/broker-config.ts';
import { refusal } from '../../broker/config/broker-property.ts';
import { hostedFolder, ID_STEP } from '../../broker/config/host-layout.ts';
import { dataDirectory } from '../../node/disk/data-directory.ts';
import { META_FILE } from '../../raft/identity/store.ts';

/**
 * Throws if log.dirs has the folder of a broker that brokers.per.host no longer includes. Its replicas would silently
 * go offline. The folder cannot tell whether it has any, because votes and the newest records are only in the WAL.
 */
export function refuseFormerBrokers(first: Pick<BrokerConfig, 'node.id' | 'brokers.per.host' | 'log.dirs'>): void {
  const { 'node.id': nodeId, 'brokers.per.host': count } = first;
  const directory = dataDirectory(first['log.dirs']);
  const [last] = namesIn(directory)
    .flatMap((name) => {
      const id = Number(/\d+$/.exec(name)?.[0]);
      const index = (id - nodeId) / ID_STEP;
      const isFormer = name === hostedFolder(id) && Number.isInteger(index) && index >= count;
      return isFormer && existsSync(join(directory, name, META_FILE)) ? [{ id, index, name }] : [];
    })
    .sort((left, right) => right.index - left.index);
  if (last === undefined) return;
  throw refusal(
    'brokers.per.host',
    `${count}`,
    `Broker ${last.id} would not start, but its data is in ${join(directory, last.name)}`,
    `at least ${last.index + 1}. To remove that broker, run "flotilla decommission ${last.id}" while it runs, and then move its files aside with "flotilla storage set-aside FILE --broker ${last.id}"`,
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
