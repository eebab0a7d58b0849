/**
 * A broker's uploads for one recovery point. Small items share a pack, which is uploaded as soon as it is full. Uploads
 * in flight stay in memory, so callers wait while these exceed a limit.
 */
import { crc32c } from '../../../std/crc32c.ts';
import { createObject } from '../../../std/create-object.ts';
import type { Environment } from '../../../std/environment.ts';
import type { Pace } from '../../../std/pace.ts';
import type { BackupFolder } from '../../bucket/backup-folder.ts';
import { logKey, type PartitionId, packKey } from '../../bucket/backup-keys.ts';
import type { ObjectRange } from '../../bucket/point.ts';
import type { ExtentRules } from './extent-rules.ts';

const NONCE_BYTES = 8;

export interface DataUploadsOptions {
  readonly folder: BackupFolder;
  readonly brokerId: number;
  readonly environment: Pick<Environment, 'timers' | 'random'>;
  readonly rules: ExtentRules;
  /** Shared by all uploads of this broker. */
  readonly pace: Pace;
}

interface Pack {
  readonly key: string;
  readonly content: Uint8Array[];
  sizeBytes: number;
}

export class DataUploads {
  readonly number: number;
  readonly #options: DataUploadsOptions;
  readonly #objects = new Map<string, number>();
  readonly #underWay = new Set<Promise<void>>();
  #underWayBytes = 0;
  #pack: Pack | undefined;
  #failure: { readonly error: unknown } | undefined;

  constructor(options: DataUploadsOptions, number: number) {
    this.#options = options;
    this.number = number;
  }

  /** The caller must not modify `content` afterwards. Rejects if an earlier upload failed. */
  async addSmall(content: readonly Uint8Array[]): Promise<ObjectRange> {
    this.#pack ??= { key: packKey(this.number, this.#options.brokerId, this.#nonce()), content: [], sizeBytes: 0 };
    const pack = this.#pack;
    const place = placeOf(pack.key, pack.sizeBytes, content);
    pack.content.push(...content);
    pack.sizeBytes += place.sizeBytes;
    if (pack.sizeBytes >= this.#options.rules.packBytes) await this.#closePack();
    return place;
  }

  async addSingle(partition: PartitionId, content: readonly Uint8Array[]): Promise<ObjectRange> {
    const place = placeOf(logKey(this.number, partition, this.#nonce()), 0, content);
    await this.#upload(place.key, content, place.sizeBytes);
    return place;
  }

  /** Waits for all uploads, and returns their keys and sizes. */
  async finish(): Promise<readonly (readonly [string, number])[]> {
    await this.#closePack();
    await Promise.all(this.#underWay);
    this.#throwFailure();
    return [...this.#objects];
  }

  async #closePack(): Promise<void> {
    const pack = this.#pack;
    this.#pack = undefined;
    if (pack !== undefined) await this.#upload(pack.key, pack.content, pack.sizeBytes);
  }

  async #upload(key: string, content: readonly Uint8Array[], sizeBytes: number): Promise<void> {
    // Room for two large objects: one is read while the other is sent.
    const underWayBytesMax = 2 * this.#options.rules.objectBytes;
    while (this.#underWayBytes > 0 && this.#underWayBytes + sizeBytes > underWayBytesMax) {
      await Promise.race(this.#underWay);
    }
    await this.#options.pace.take(sizeBytes);
    this.#throwFailure();
    const { folder, environment } = this.#options;
    this.#underWayBytes += sizeBytes;
    const upload = createObject({ ...environment, store: folder.store }, folder.keyOf(key), content)
      .then(
        () => void this.#objects.set(key, sizeBytes),
        (error: unknown) => {
          this.#failure ??= { error };
        },
      )
      .then(() => {
        this.#underWayBytes -= sizeBytes;
        this.#underWay.delete(upload);
      });
    this.#underWay.add(upload);
  }

  #throwFailure(): void {
    if (this.#failure !== undefined) throw this.#failure.error;
  }

  #nonce(): Uint8Array {
    return this.#options.environment.random.bytes(NONCE_BYTES);
  }
}

function placeOf(key: string, position: number, content: readonly Uint8Array[]): ObjectRange {
  const sizeBytes = content.reduce((sum, piece) => sum + piece.length, 0);
  return { key, position, sizeBytes, checksum: content.reduce((checksum, piece) => crc32c(piece, checksum), 0) };
}
