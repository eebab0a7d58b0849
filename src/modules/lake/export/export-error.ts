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
