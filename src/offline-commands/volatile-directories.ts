import { existsSync, statfsSync } from 'node:fs';
import { dirname } from 'node:path';
import type { BrokerConfig } from '../broker/config/broker-config.ts';
import { BrokerDirectories } from '../server/node/broker-directories.ts';
import { isLoopback } from '../std/is-loopback.ts';

const REMOTE = 'so it may be lost if the other side fails, even after an fsync';
/** By Linux's number for the type of a file system. */
const VOLATILE: ReadonlyMap<number, string> = new Map([
  [0x0102_1994, 'tmpfs, so it is lost when the machine restarts'],
  [0x8584_58f6, 'ramfs, so it is lost when the machine restarts'],
  [0x794c_7630, "a container's own layer (overlayfs), so it is lost with the container"],
  [0x6969, `NFS, ${REMOTE}`],
  [0xff53_4d42, `SMB, ${REMOTE}`],
  [0xfe53_4d42, `SMB, ${REMOTE}`],
  [0x0102_1997, `9p, ${REMOTE}`],
  [0x6573_5546, `FUSE or virtiofs, ${REMOTE}`],
]);

/** A sentence for each of the broker's directories that is not on a durable volume. */
export function volatileDirectories(config: BrokerConfig, typeOf = fileSystemType): string[] {
  const { data, walFolder, wal } = new BrokerDirectories(config);
  const [ofData, ofWal] = [data, walFolder].map((path) => VOLATILE.get(typeOf(path)));
  // A broker that keeps nothing, and that no other machine can reach, belongs to a test or a trial.
  if (ofData && [...config.listeners, config['raft.listener']].every(({ host }) => isLoopback(host))) return [];
  return [
    ...(ofData ? [`The data directory ${data} is on ${ofData}`] : []),
    ...(ofWal && (wal || !ofData) ? [`The WAL directory ${walFolder} is on ${ofWal}`] : []),
  ];
}

/** A directory that does not exist yet has the type of its parent. Returns 0 if the type is unknown. */
function fileSystemType(path: string): number {
  if (!existsSync(path) && dirname(path) !== path) return fileSystemType(dirname(path));
  try {
    return statfsSync(path).type;
  } catch {
    return 0;
  }
}
