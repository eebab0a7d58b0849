/**
 * Where a part of the broker writes lines for people. pino's loggers fit; tests collect or drop. Never on the path of a
 * record. A line that code reads has a field `event` with a stable name, so that its message can be reworded.
 */
export interface Log {
  debug(fields: object, message: string): void;
  info(fields: object, message: string): void;
  warn(fields: object, message: string): void;
  error(fields: object, message: string): void;
}

/** Drops every line. */
export const SILENT_LOG: Log = { debug: () => {}, info: () => {}, warn: () => {}, error: () => {} };
