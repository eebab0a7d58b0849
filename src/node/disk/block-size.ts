import { execFile } from 'node:child_process';
import type { StatsFs } from 'node:fs';

const USUAL_BYTES = 4096;
const TIMEOUT_MS = 5_000;

/**
 * The unit of a file system's block counts. `bsize` is the preferred I/O size, which on FUSE, virtiofs and network
 * mounts can be 1 MiB with 4 KiB blocks. Newer Node versions report `frsize`; otherwise it is derived from `df`.
 */
export async function blockBytesOf(directory: string, stats: StatsFs & { readonly frsize?: number }): Promise<number> {
  const { frsize, bsize, blocks } = stats;
  if (frsize !== undefined && frsize > 0) return frsize;
  if (bsize <= USUAL_BYTES || blocks === 0) return bsize;
  const total = totalBytesIn(await diskFree(directory));
  // `df` rounds to KiB, and block sizes are powers of two.
  return total === undefined ? bsize : Math.min(bsize, 2 ** Math.round(Math.log2(total / blocks)));
}

/** Parses `df -Pk`: a header line, then `file system, KiB, …`. */
export function totalBytesIn(output: string): number | undefined {
  const [kibibytes] = /\s(\d+)\s+\d+\s+-?\d+\s+\d+%\s/.exec(output)?.slice(1) ?? [];
  return kibibytes === undefined || kibibytes === '0' ? undefined : Number(kibibytes) * 1024;
}

/** Empty if `df` is missing or fails. */
function diskFree(directory: string): Promise<string> {
  return new Promise((resolve) => {
    execFile('df', ['-Pk', directory], { timeout: TIMEOUT_MS, env: { ...process.env, LC_ALL: 'C' } }, (_, output) =>
      resolve(output),
    );
  });
}
