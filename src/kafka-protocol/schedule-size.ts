/** The size of a schedule. Clients check it too, because a broker closes the connection of a far larger request. */
import type { RecordHeader } from './record-cursor.ts';

const BYTES_MAX = { id: 256, headerName: 32_767, schedule: 64 * 1024 };

export interface ScheduleContent {
  readonly id: string;
  readonly cron: string;
  readonly timeZone: string;
  readonly value: Uint8Array | null;
  readonly headers: readonly RecordHeader[];
}

/** What it counts against the limits. */
export function bytesOf({ id, cron, timeZone, value, headers }: ScheduleContent): number {
  const own = 64 + Buffer.byteLength(id + cron + timeZone) + (value?.length ?? 0);
  return headers.reduce((sum, header) => sum + 16 + Buffer.byteLength(header.key) + (header.value?.length ?? 0), own);
}

export function sizeProblem(content: ScheduleContent): string | undefined {
  const { id, headers } = content;
  if (id === '' || Buffer.byteLength(id) > BYTES_MAX.id)
    return `The id of a schedule must have 1 to ${BYTES_MAX.id} bytes`;
  if (headers.some(({ key }) => Buffer.byteLength(key) > BYTES_MAX.headerName))
    return `The name of a schedule's header must have at most ${BYTES_MAX.headerName} bytes`;
  if (bytesOf(content) > BYTES_MAX.schedule)
    return `A schedule must have at most ${BYTES_MAX.schedule} bytes. Let its value refer to larger data`;
  return undefined;
}
