/** A loop device with ext4 and the limits of a rented volume. It needs root and the blkio controller of cgroup v1. */
import { execFileSync } from 'node:child_process';
import { mkdirSync, readFileSync, rmSync, statfsSync, writeFileSync } from 'node:fs';
import { basename } from 'node:path';

const BLKIO = '/sys/fs/cgroup/blkio';
const IOPS = 3000;
const SECTOR_BYTES = 512;

const run = (command: string, ...args: string[]): string => execFileSync(command, args, { encoding: 'utf8' }).trim();

export class LimitedVolume {
  readonly path: string;
  readonly #device: string;

  /** Reads and writes each get `megabytes` a second, and 3,000 operations. */
  constructor(path: string, { gigabytes, megabytes }: { readonly gigabytes: number; readonly megabytes: number }) {
    this.path = path;
    run('truncate', `--size=${gigabytes}G`, `${path}.img`);
    run('mkfs.ext4', '-q', '-m', '0', '-E', 'lazy_itable_init=0,lazy_journal_init=0', `${path}.img`);
    this.#device = run('losetup', '--find', '--show', `${path}.img`);
    mkdirSync(path);
    run('mount', this.#device, path);
    this.#limit({ bps: megabytes * 1e6, iops: IOPS });
  }

  get writtenBytes(): number {
    return SECTOR_BYTES * Number(this.#fact('stat').split(/\s+/)[6]);
  }

  get usedBytes(): number {
    const { blocks, bfree, bsize } = statfsSync(this.path);
    return (blocks - bfree) * bsize;
  }

  remove(): void {
    this.#limit({ bps: 0, iops: 0 });
    run('umount', '--lazy', this.path);
    run('losetup', '--detach', this.#device);
    for (const path of [this.path, `${this.path}.img`]) rmSync(path, { recursive: true });
  }

  /** The limits are set in the root group, because cgroup v1 charges background writes to it. */
  #limit(limits: Readonly<Record<'bps' | 'iops', number>>): void {
    for (const [unit, limit] of Object.entries(limits)) {
      for (const direction of ['read', 'write'])
        writeFileSync(`${BLKIO}/blkio.throttle.${direction}_${unit}_device`, `${this.#fact('dev')} ${limit}`);
    }
  }

  #fact(name: string): string {
    return readFileSync(`/sys/block/${basename(this.#device)}/${name}`, 'utf8').trim();
  }
}
