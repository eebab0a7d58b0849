/** Finds the replicas in data directories, with what any of these directories knows to be deleted. */
import { join } from 'node:path';
import { type ReplicaFolder, replicaFolders, TOPIC_CHARACTERS_MAX } from '../broker/partition/log/replica-directory.ts';
import type { LogStart } from '../broker/partition/log-start.ts';
import { type Deletions, readDeletions } from '../broker/salvage/deletions-file.ts';
import { isInternalTopic } from '../kafka-protocol/internal-topics.ts';
import { NodeDisk } from '../node/disk/node-disk.ts';
import type { Disk } from '../std/disk.ts';

export interface BareFolder extends ReplicaFolder {
  readonly disk: Disk;
  readonly path: string;
  /** The log starts of all replicas of the partition. It is empty if the folder's own directory does not list it. */
  readonly logStarts: readonly LogStart[];
  readonly isTopicDeleted: boolean;
}

interface DataDirectory extends Deletions {
  readonly disk: Disk;
  readonly path: string;
}

/** The folders of users' topics. Includes the further brokers of a host. */
export async function bareFolders(
  paths: readonly string[],
  topics: readonly string[] | undefined,
): Promise<BareFolder[]> {
  const directories = await openAll(paths);
  // A broker that was offline or lagging has missed deletions.
  const deleted = new Set(directories.flatMap(({ deletedTopicIds }) => deletedTopicIds));
  const starts = Map.groupBy(
    directories.flatMap(({ logStarts }) => logStarts),
    keyOf,
  );
  const found: BareFolder[] = [];
  for (const directory of directories) {
    const listed = new Map(directory.logStarts.map((each) => [each.replicaId, each]));
    for (const folder of await newestFolders(directory, topics)) {
      const own = listed.get(folder.replicaId);
      found.push({
        ...folder,
        disk: directory.disk,
        path: join(directory.path, folder.directory),
        logStarts: own === undefined ? [] : starts.get(keyOf(own))!,
        isTopicDeleted: own !== undefined && deleted.has(own.topicId),
      });
    }
  }
  return found;
}

function keyOf({ topicId, partition }: LogStart): string {
  return `${topicId}-${partition}`;
}

async function openAll(named: readonly string[]): Promise<DataDirectory[]> {
  const directories: DataDirectory[] = [];
  const paths = [...named];
  for (const path of paths) {
    const disk = await NodeDisk.at(path);
    const names = await disk.list('.');
    if (names.length === 0) throw new Error(`${path} is missing or empty. Name a data directory (log.dirs)`);
    paths.push(...names.filter((name) => /^broker-\d+$/.test(name)).map((name) => join(path, name)));
    directories.push({ disk, path, ...(await readDeletions(disk)) });
  }
  return directories;
}

async function newestFolders(
  { disk, path }: DataDirectory,
  topics: readonly string[] | undefined,
): Promise<ReplicaFolder[]> {
  const folders = (await replicaFolders(disk)).filter(
    ({ topic }) => !isInternalTopic(topic) && topics?.includes(topic) !== false,
  );
  const shortened = folders.find(({ topic }) => topic.length === TOPIC_CHARACTERS_MAX);
  if (shortened !== undefined) {
    throw new Error(
      `${join(path, shortened.directory)} has only the start of its topic's name, which other topics may share. Rename such folders to NAME-PARTITION.ID, with one shorter NAME for each topic`,
    );
  }
  // An earlier folder of the same name belongs to a deleted topic or replica.
  const newest = new Map(
    folders.sort((a, b) => a.replicaId - b.replicaId).map((each) => [`${each.topic}-${each.partition}`, each]),
  );
  return [...newest.values()];
}
