/** Tracks open files, so that a deleted file is not truncated while it still has readers. */
import { fstatSync } from 'node:fs';

interface Descriptor {
  /** Looked up lazily. */
  inode?: bigint;
  readonly closed: Promise<void>;
  readonly didClose: () => void;
}

export class OpenDescriptors {
  readonly #opening = new Set<Promise<unknown>>();
  readonly #open = new Map<number, Descriptor>();

  async add(opening: Promise<number>): Promise<number> {
    const noted = opening.then((fd) => {
      let didClose!: () => void;
      const closed = new Promise<void>((resolve) => {
        didClose = resolve;
      });
      this.#open.set(fd, { closed, didClose });
      return fd;
    });
    this.#opening.add(noted);
    try {
      return await noted;
    } finally {
      this.#opening.delete(noted);
    }
  }

  all(): number[] {
    return [...this.#open.keys()];
  }

  /** Call before closing, since the number may then be reused. Returns false if it is already closed. */
  delete(fd: number): boolean {
    this.#open.get(fd)?.didClose();
    return this.#open.delete(fd);
  }

  /** Only for an unlinked file, which cannot be opened again. */
  async whenClosed(inode: bigint): Promise<void> {
    await Promise.allSettled(this.#opening);
    const holders = [...this.#open].filter(([fd, descriptor]) => {
      descriptor.inode ??= fstatSync(fd, { bigint: true }).ino;
      return descriptor.inode === inode;
    });
    await Promise.all(holders.map(([, { closed }]) => closed));
  }
}
