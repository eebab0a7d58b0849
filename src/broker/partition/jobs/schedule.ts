/** A repeating job, as commands and checkpoints store it. */
import type { RecordHeader } from '../../../kafka-protocol/record-cursor.ts';
import { binary, compactString, int64, type Layout, list, struct } from '../../calls/binary.ts';

export interface Timing {
  /** The interval, or 0 if the schedule has a cron expression. */
  readonly everyMs: number;
  readonly cron: string;
  readonly timeZone: string;
}

/** What a client declares. */
export interface ScheduleDefinition extends Timing {
  readonly id: string;
  readonly value: Uint8Array | null;
  readonly headers: readonly RecordHeader[];
}

/** Both times are on the job clock. */
export interface NextTick {
  /** It is {@link NEVER} if the cron expression matches no later time. */
  readonly nextMs: number;
  /** When the leader computed `nextMs`. */
  readonly plannedMs: number;
}

export interface Schedule extends NextTick {
  readonly definition: ScheduleDefinition;
  /** The index of the entry that changed it last. It fences ticks that were planned before. */
  readonly revision: number;
  /** The offset of its latest job, or -1. */
  readonly lastOffset: number;
  /** The tick of that job. Below feature level 18 it is not stored. */
  readonly lastTickMs?: number | undefined;
}

export const NEVER = Number.MAX_SAFE_INTEGER;

/** Decoding copies the bytes, because a view would keep a whole WAL read or checkpoint alive. */
const nullableBytes: Layout<Uint8Array | null> = {
  write(writer, bytes) {
    writer.int32(bytes?.length ?? -1);
    if (bytes !== null) writer.raw(bytes);
  },
  read(reader) {
    const length = reader.int32();
    return length === -1 ? null : new Uint8Array(reader.view(length));
  },
};

export const scheduleDefinition = struct<ScheduleDefinition>({
  id: compactString,
  everyMs: int64,
  cron: compactString,
  timeZone: compactString,
  value: nullableBytes,
  headers: list(struct<RecordHeader>({ key: compactString, value: nullableBytes })),
});

const SCHEDULE = struct<Omit<Schedule, 'lastTickMs'>>({
  definition: scheduleDefinition,
  nextMs: int64,
  plannedMs: int64,
  revision: int64,
  lastOffset: int64,
});

/** From feature level 18, the last job's tick follows if its offset is stored as -2 minus itself. */
export const schedule: Layout<Schedule> = {
  write(writer, { lastTickMs, ...rest }) {
    SCHEDULE.write(writer, lastTickMs === undefined ? rest : { ...rest, lastOffset: -2 - rest.lastOffset });
    if (lastTickMs !== undefined) writer.int64(lastTickMs);
  },
  read(reader) {
    const read = SCHEDULE.read(reader);
    return read.lastOffset >= -1 ? read : { ...read, lastOffset: -2 - read.lastOffset, lastTickMs: reader.int64() };
  },
};

export function isSameTiming(some: Timing, other: Timing): boolean {
  return some.everyMs === other.everyMs && some.cron === other.cron && some.timeZone === other.timeZone;
}

export function isSameDefinition(some: ScheduleDefinition, other: ScheduleDefinition): boolean {
  const { encode } = binary(scheduleDefinition);
  return Buffer.compare(encode(some), encode(other)) === 0;
}
