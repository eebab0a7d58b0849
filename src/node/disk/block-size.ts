/** Size of the blocks in which a file system counts its space. */
import { execFile } from 'node:child_process';
import type { StatsFs } from 'node:fs';

const USUAL_BYTES = 4096;
const TIMEOUT_MS = 5_000;

/**
 * Node tells `bsize`, the size that suits reading and writing; on FUSE, virtiofs and network mounts that may be a mebibyte where blocks have 4 KiB. Newer versions tell `frsize`, too. For the others `df`
 * knows it.
 */
export async function blockBytesOf(directory: string, stats: StatsFs & { readonly frsize?: number }): Promise<number> {
  const { frsize, bsize, blocks } = stats;
  if (frsize !== undefined && frsize > 0) return frsize;
  if (bsize <= USUAL_BYTES || blocks === 0) return bsize;
  const total = totalBytesIn(await diskFree(directory));
  // `df` rounds to kibibytes, and blocks have a power of two.
  return total === undefined ? bsize : Math.min(bsize, 2 ** Math.round(Math.log2(total / blocks)));
}

/** From what `df -Pk` prints: one line for people, one with `file system, KiB, …`. */
export function totalBytesIn(output: string): number | undefined {
  const [kibibytes] = /\s(\d+)\s+\d+\s+-?\d+\s+\d+%\s/.exec(output)?.slice(1) ?? [];
  return kibibytes === undefined || kibibytes === '0' ? undefined : Number(kibibytes) * 1024;
}

/** Empty if there is no such command, or it has no answer. */
function diskFree(directory: string): Promise<string> {
  return new Promise((resolve) => {
    execFile('df', ['-Pk', directory], { timeout: TIMEOUT_MS, env: { ...process.env, LC_ALL: 'C' } }, (_, output) =>
      resolve(output),
    );
  });
}
