/**
 * Stores the metadata state: inline if it is small, otherwise in a file, because checkpoints are copied whenever a WAL
 * segment is reused. The file and its directory are synced before the checkpoint is returned. The file is kept until a
 * later checkpoint is durable.
 */

import { ByteReader } from '../../../kafka-protocol/byte-reader.ts';
import { ByteWriter } from '../../../kafka-protocol/byte-writer.ts';
import { StateDamageError } from '../../../raft/state-damage-error.ts';
import { assert } from '../../../std/assert.ts';
import { type Disk, type DiskFile, isMissing, isUnreadable } from '../../../std/disk.ts';
import { parentOf, replaceFile } from '../../../std/replace-file.ts';

const INLINE_BYTES_MAX = 16 * 1024;
const FORM = { inline: 0, file: 1 } as const;
const FILE_NAME = /^state-\d{16}$/;

export class MetadataCheckpointFiles {
  readonly #disk: Disk;
  readonly #directory: string;
  readonly #inlineBytesMax: number;
  /** Index of the newest checkpoint that is durable in the WAL. */
  #durableIndex = 0;

  /** `directory` belongs to this replica alone. */
  constructor(disk: Disk, directory: string, options: { inlineBytesMax?: number } = {}) {
    this.#disk = disk;
    this.#directory = directory;
    this.#inlineBytesMax = options.inlineBytesMax ?? INLINE_BYTES_MAX;
  }

  /** Makes `state` (which carries its own checksum) durable; resolves with the checkpoint's payload. */
  async save(state: Uint8Array, index: number): Promise<Uint8Array> {
    await this.#removeOldFiles();
    const writer = new ByteWriter();
    if (state.length <= this.#inlineBytesMax) {
      writer.int8(FORM.inline);
      writer.raw(state);
      return Buffer.concat(writer.finish());
    }
    const name = fileName(index);
    await this.#writeFile(name, state);
    writer.int8(FORM.file);
    writer.compactString(name);
    writer.int64(state.length);
    return Buffer.concat(writer.finish());
  }

  /** Rejects with a {@link StateDamageError} if the state file is missing, unreadable or of the wrong length. */
  async load(payload: Uint8Array): Promise<Uint8Array> {
    const reader = new ByteReader(payload);
    const form = reader.int8();
    if (form === FORM.inline) return reader.view(reader.remaining);
    assert(form === FORM.file, `Metadata checkpoint of form ${form} is not known to this version`);
    const path = `${this.#directory}/${reader.compactString()}`;
    const length = reader.int64();
    const bytes = await this.#read(path, length + 1);
    if (bytes.length === length) return bytes;
    throw new StateDamageError(`Corruption in ${path}: it has ${bytes.length} bytes instead of ${length}`);
  }

  async #read(path: string, bytesMax: number): Promise<Uint8Array> {
    let file: DiskFile | undefined;
    try {
      file = await this.#disk.openFile(path);
      return await file.read(0, bytesMax);
    } catch (error) {
      const isDamage = isMissing(error) || isUnreadable(error);
      throw isDamage ? new StateDamageError(`Corruption in ${path}: ${error.message}`, { cause: error }) : error;
    } finally {
      await file?.close();
    }
  }

  /** Removes all state files. */
  async discard(): Promise<void> {
    for (const name of await this.#disk.list(this.#directory))
      await this.#disk.removeFile(`${this.#directory}/${name}`);
  }

  /** Marks a checkpoint as durable. The next {@link save} removes the files of earlier ones. */
  durable(index: number): void {
    this.#durableIndex = Math.max(this.#durableIndex, index);
  }

  async destroy(): Promise<void> {
    await this.#disk.removeDirectory(this.#directory);
    await this.#disk.syncDirectory(parentOf(this.#directory));
  }

  async #writeFile(name: string, state: Uint8Array): Promise<void> {
    await this.#disk.makeDirectory(this.#directory);
    await this.#disk.syncDirectory(parentOf(this.#directory));
    await replaceFile(this.#disk, `${this.#directory}/${name}`, state);
  }

  async #removeOldFiles(): Promise<void> {
    const durable = fileName(this.#durableIndex);
    for (const name of await this.#disk.list(this.#directory)) {
      if (FILE_NAME.test(name) && name < durable) await this.#disk.removeFile(`${this.#directory}/${name}`);
    }
  }
}

function fileName(index: number): string {
  return `state-${String(index).padStart(16, '0')}`;
}
