/** Encodes on the calling thread. Used by the simulation and inside the worker. */

import type { TableSchema } from '../../../../iceberg/table-schema.ts';
import type { EncodedFile, EncodeResult, Encoder, EncodeTask, PickedRows, Reject } from '../encoder.ts';
import { encodeJson } from './encode-json.ts';
import { encodeRaw } from './encode-raw.ts';
import { encodeRejects } from './encode-rejects.ts';
import { mergeFiles, pickRows } from './merge-files.ts';
import { TaskTooLarge } from './task-output.ts';
import { encodeTyped } from './typed/encode-typed.ts';

export class InlineEncoder implements Encoder {
  async encode(task: EncodeTask): Promise<EncodeResult> {
    try {
      return { raw: encodeRaw, json: encodeJson, schema: encodeTyped }[task.mode](task);
    } catch (error) {
      if (error instanceof TaskTooLarge) return { kind: 'split' };
      throw error;
    }
  }

  async encodeRejects(schema: TableSchema, rejects: readonly Reject[]): Promise<EncodedFile> {
    return encodeRejects(schema, rejects);
  }

  async merge(schema: TableSchema, files: readonly Uint8Array[]): Promise<EncodedFile> {
    return mergeFiles(schema, files);
  }

  async pick(schema: TableSchema, file: Uint8Array, picked: PickedRows): Promise<EncodedFile> {
    return pickRows(schema, file, picked);
  }

  async close(): Promise<void> {}
}
