import { isAbsolute, resolve } from 'node:path';
import type { BrokerConfig } from '../broker/config/broker-config.ts';
import type { DirectoryError, LastResort } from '../raft/identity/identity-error.ts';
import { BrokerDirectories } from '../server/node/broker-directories.ts';
import { absoluteSource } from '../server/node/read-config.ts';
import { flotillaCommand } from '../std/command-text.ts';

type Config = Pick<BrokerConfig, 'node.id' | 'log.dirs' | 'wal.dir' | 'brokers.per.host'>;

/** The values of log.dirs and wal.dir that depend on the working directory. */
export function relativePaths(config: Pick<BrokerConfig, 'log.dirs' | 'wal.dir'>): string[] {
  return [config['log.dirs'], config['wal.dir'] ?? []].flat().filter((path) => !isAbsolute(path) && path[0] !== '~');
}

/** The error's message with the paths that it is about, and its last resort. `file` holds the broker's properties. */
export function withAdvice({ message, lastResort }: DirectoryError, config: Config, file: string): string {
  const paths = new BrokerDirectories(config).all.map(({ property, path }) => `${property} is ${path}`);
  const sentences = [message, `For broker ${config['node.id']}, ${paths.join(' and ')}`];
  if (relativePaths(config).length > 0) {
    sentences.push(`Relative paths start at ${resolve()}, so first check that the broker usually runs in that folder`);
  }
  if (lastResort !== undefined) sentences.push(adviceFor(lastResort, config, absoluteSource(file)));
  return sentences.join('. ');
}

function adviceFor(lastResort: LastResort, config: Config, file: string): string {
  if (lastResort === 'choose-wal') {
    return `To keep the newer WAL and move the other aside, run "${flotillaCommand('storage', 'move-wal', file)}" while no broker of that file runs`;
  }
  const broker = config['brokers.per.host'] > 1 ? ['--broker', config['node.id']] : [];
  const setAside = flotillaCommand('storage', 'set-aside', file, ...broker, '-b', 'OTHER_BROKER:PORT');
  const replace = `Delete nothing. If nothing else helps, move this broker's files aside, but only while a majority of the brokers runs with its data: "${setAside}" checks that first`;
  return lastResort === 'replace'
    ? `${replace}. Without such a majority, see docs/recovery.md#a-lost-majority`
    : `${replace}. If a majority has lost its WAL, these files may be the only copy of the records: "${flotillaCommand('recover', '--without-wal', file)}" shows what they hold, and with --execute puts them back into service (docs/recovery.md#lost-wal-volumes)`;
}
