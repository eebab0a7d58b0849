/** The header that all partition commands share. See partition-command.ts. */
import { writeInt64 } from './log/stored-batch.ts';

export const COMMAND_VERSION = 0;
/** Version, kind and time. */
export const COMMON_BYTES = 10;

/** Allocates a command with room for `bodyBytes` after the header. */
export function commandHeader(kind: number, timeMs: number, bodyBytes: number): Buffer {
  const bytes = Buffer.alloc(COMMON_BYTES + bodyBytes);
  bytes[0] = COMMAND_VERSION;
  bytes[1] = kind;
  writeInt64(bytes, 2, timeMs);
  return bytes;
}
