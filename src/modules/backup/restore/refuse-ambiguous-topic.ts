import type { TopicImage } from '../../../broker/cluster/metadata/metadata-image.ts';
import type { BackupFolder } from '../../bucket/backup-folder.ts';
import { deletedTopicNotes } from '../points/deleted-topics.ts';

/** A client can create a deleted topic again, so the latest topic with a name may not be the one that is missed. */
export async function refuseAmbiguousTopic(
  folder: BackupFolder,
  { name, topicId }: Pick<TopicImage, 'name' | 'topicId'>,
): Promise<void> {
  for await (const deleted of deletedTopicNotes(folder, name)) {
    if (deleted.topicId === topicId) continue;
    throw new Error(
      `The backup has several topics named ${name}: choose one with --as-of. To list the deleted ones: flotilla backup topics --deleted`,
    );
  }
}
