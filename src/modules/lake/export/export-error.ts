import { TableError } from '../../../iceberg/table-error.ts';
import { ObjectStoreError } from '../../../std/object-store.ts';
import type { ErrorType } from './export-status.ts';

/** An export failure with a message for operators. */
export class ExportError extends Error {
  override name = 'ExportError';
  readonly type: ErrorType;

  constructor(type: ErrorType, message: string, options?: ErrorOptions) {
    super(message, options);
    this.type = type;
  }
}

export function errorTypeOf(error: unknown): ErrorType {
  if (error instanceof ExportError) return error.type;
  if (error instanceof TableError || error instanceof ObjectStoreError) return error.kind;
  return 'internal';
}

/** `exists` is undefined if the metadata could not be refreshed. */
export function checkTopicExists(exists: boolean | undefined): void {
  if (exists === undefined) throw new ExportError('unavailable', 'Cannot check whether the topic still exists');
  if (!exists)
    throw new ExportError('foreign', "The topic was deleted, but this broker's metadata is not up to date yet");
}
