import type { ManifestFile } from './manifest-list.ts';
import { entryCount } from './merge-manifests.ts';

/** The shortest prefix of a manifest list that has `files` live files. Our commits put their manifests first. */
export function newestManifests(manifests: readonly ManifestFile[], files: number): ManifestFile[] {
  let end = 0;
  for (let found = 0; end < manifests.length && found < files; end++) found += entryCount(manifests[end]!);
  return manifests.slice(0, end);
}
