/** `peer-sessions.properties` has the latest accepted start of each peer's store, one line per store ever admitted. */
import { assert } from '../../std/assert.ts';
import type { Disk } from '../../std/disk.ts';
import { type PeerSessions, refuseStart, type StoreStart } from '../peer-sessions.ts';
import { IdentityError } from './identity-error.ts';
import { readProperties, writeProperties } from './properties-file.ts';

export const PEER_SESSION_FILE = 'peer-sessions.properties';

/** A corrupt, too high counter would make this broker reject and condemn a healthy store. */
const REMEDY =
  'Move it aside, unless a data directory of this cluster was restored from a copy. The broker rebuilds the file as peers connect, but until then it cannot detect an outdated copy';

export class PeerSessionFile implements PeerSessions {
  readonly #disk: Disk;
  readonly #starts: Map<string, StoreStart>;
  /** Counts the starts recorded in memory. The first {@link #written} are durable. */
  #noted = 0;
  #written = 0;
  #writing: Promise<void> | undefined;

  private constructor(disk: Disk, starts: Map<string, StoreStart>) {
    this.#disk = disk;
    this.#starts = starts;
  }

  static async open(disk: Disk): Promise<PeerSessionFile> {
    const starts = new Map<string, StoreStart>();
    for (const [storeId, text] of (await readProperties(disk, PEER_SESSION_FILE, REMEDY)) ?? []) {
      const match = /^(\d+) ([0-9a-f]{16})$/.exec(text);
      if (match === null) throw new IdentityError(`${PEER_SESSION_FILE} has the invalid entry ${storeId}=${text}`);
      starts.set(storeId, { session: Number(match[1]), incarnation: match[2] as string });
    }
    return new PeerSessionFile(disk, starts);
  }

  highest(storeId: string): StoreStart | undefined {
    return this.#starts.get(storeId);
  }

  /** Starts recorded during a write share the next one. A superseded start resolves with the later one. */
  async record(storeId: string, start: StoreStart): Promise<void> {
    const highest = this.#starts.get(storeId);
    if (highest?.session !== start.session && refuseStart(start, highest) === undefined) {
      this.#starts.set(storeId, start);
      this.#noted++;
    }
    const target = this.#noted;
    while (this.#written < target) {
      this.#writing ??= this.#write();
      await this.#writing;
    }
  }

  async #write(): Promise<void> {
    const noted = this.#noted;
    const lines = [...this.#starts].map(
      ([storeId, start]) => [storeId, `${start.session} ${start.incarnation}`] as const,
    );
    await writeProperties(this.#disk, PEER_SESSION_FILE, new Map(lines));
    assert(noted > this.#written, 'A write makes something durable');
    this.#written = noted;
    this.#writing = undefined;
  }
}
