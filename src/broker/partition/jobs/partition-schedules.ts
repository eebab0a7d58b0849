/** The schedules of a partition. One entry appends a tick's job and moves its schedule on, so no tick adds two. */
import { ErrorCode } from '../../../kafka-protocol/error-codes.ts';
import { bytesOf } from '../../../kafka-protocol/schedule-size.ts';
import type { ScheduleChange } from './job-command.ts';
import { isSameTiming, type Schedule } from './schedule.ts';

export const SCHEDULES_MAX = { count: 10_000, bytes: 4 * 2 ** 20 };

export class PartitionSchedules {
  readonly #byId = new Map<string, Schedule>();
  #sizeBytes = 0;

  constructor(schedules: readonly Schedule[]) {
    for (const each of schedules) this.#put(each);
  }

  get byId(): ReadonlyMap<string, Schedule> {
    return this.#byId;
  }

  get sizeBytes(): number {
    return this.#sizeBytes;
  }

  /** `append` stores a batch, and returns its base offset. */
  apply(change: ScheduleChange, revision: number, append: (batch: Uint8Array) => number): ErrorCode {
    switch (change.kind) {
      case 'setSchedule':
        return this.#set(change, revision);
      case 'removeSchedule':
        return this.#remove(change.id) ? ErrorCode.NONE : ErrorCode.RESOURCE_NOT_FOUND;
      case 'tick':
      case 'rememberedTick':
      case 'manualTick':
        if (change.ticks.some((tick) => this.#byId.get(tick.id)?.revision !== tick.revision))
          return ErrorCode.INVALID_RECORD_STATE;
        this.#tick(change, revision, change.batch.length > 0 ? append(change.batch) : -1);
        return ErrorCode.NONE;
    }
  }

  /** A process that declares its schedules at each start must not put their ticks off. */
  #set({ definition, nextMs, plannedMs }: ScheduleChange & { kind: 'setSchedule' }, revision: number): ErrorCode {
    const known = this.#byId.get(definition.id);
    const sizeBytes = this.#sizeBytes + bytesOf(definition) - (known ? bytesOf(known.definition) : 0);
    if (sizeBytes > SCHEDULES_MAX.bytes || (known === undefined && this.#byId.size >= SCHEDULES_MAX.count))
      return ErrorCode.POLICY_VIOLATION;
    const next = known !== undefined && isSameTiming(known.definition, definition) ? known : { nextMs, plannedMs };
    this.#remove(definition.id);
    this.#put({ ...next, definition, revision, lastOffset: known?.lastOffset ?? -1, lastTickMs: known?.lastTickMs });
    return ErrorCode.NONE;
  }

  #tick(change: Extract<ScheduleChange, { ticks: unknown }>, revision: number, baseOffset: number): void {
    let offset = baseOffset;
    for (const { id, nextMs, hasJob } of change.ticks) {
      const known = this.#byId.get(id)!;
      const lastTickMs = { tick: undefined, rememberedTick: known.nextMs, manualTick: change.nowMs }[change.kind];
      const last = hasJob && { lastOffset: offset++, lastTickMs };
      this.#byId.set(id, { ...known, nextMs, plannedMs: change.nowMs, revision, ...last });
    }
  }

  #put(schedule: Schedule): void {
    this.#byId.set(schedule.definition.id, schedule);
    this.#sizeBytes += bytesOf(schedule.definition);
  }

  #remove(id: string): boolean {
    const known = this.#byId.get(id);
    if (known !== undefined) this.#sizeBytes -= bytesOf(known.definition);
    return this.#byId.delete(id);
  }
}
