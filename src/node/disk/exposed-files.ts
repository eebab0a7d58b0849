/** Finds secret files that other users of the machine can read or write. */
import { stat } from 'node:fs/promises';

const READ_BY_OTHERS = 0o004;
const WRITTEN_BY_OTHERS = 0o002;

export interface ExposedFile {
  readonly path: string;
  readonly isWritable: boolean;
}

/** Skips missing files, which are reported where they are used. */
export async function exposedFiles(
  paths: Iterable<string>,
  platform: NodeJS.Platform = process.platform,
): Promise<ExposedFile[]> {
  // Windows reports every file as open to everyone, whatever its ACL says.
  if (platform === 'win32') return [];
  const found: ExposedFile[] = [];
  for (const path of new Set(paths)) {
    const mode = await stat(path).then(
      (stats) => stats.mode,
      () => 0,
    );
    if ((mode & (READ_BY_OTHERS | WRITTEN_BY_OTHERS)) === 0) continue;
    found.push({ path, isWritable: (mode & WRITTEN_BY_OTHERS) !== 0 });
  }
  return found;
}
