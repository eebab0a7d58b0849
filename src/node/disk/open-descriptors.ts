/** The files that a disk has open, so that the content of a removed one is left alone while somebody can still read it. */
import { fstatSync } from 'node:fs';

interface Descriptor {
  /** Asked for when it is first needed. */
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

  /** Call it before closing, after which the number may be another file's. False if it is closed already. */
  delete(fd: number): boolean {
    this.#open.get(fd)?.didClose();
    return this.#open.delete(fd);
  }

  /** For a file without a name, which nobody can open any more. */
  async whenClosed(inode: bigint): Promise<void> {
    await Promise.allSettled(this.#opening);
    const holders = [...this.#open].filter(([fd, descriptor]) => {
      descriptor.inode ??= fstatSync(fd, { bigint: true }).ino;
      return descriptor.inode === inode;
    });
    await Promise.all(holders.map(([, { closed }]) => closed));
  }
}
