import { JOB_HEADER } from '../../../kafka-protocol/job-headers.ts';
import type { LogRecord } from '../../../kafka-protocol/records.ts';
import type { KafkaClient } from '../../kafka-client.ts';
import { unlessRejected } from '../../request-error.ts';
import { readWhole } from '../dead-letters/read-letters.ts';
import type { Place } from './job.ts';

export interface JobRecord {
  readonly place: Place;
  readonly record: LogRecord;
}

/** The job's own record, or else the copy in its dead letter. Undefined if both are gone, or may not be read. */
export async function readJobRecord(
  client: KafkaClient,
  job: Place,
  letter: Place | null,
): Promise<JobRecord | undefined> {
  for (const place of letter === null ? [job] : [job, letter]) {
    const record = await readRecordAt(client, place).catch(unlessRejected);
    if (record !== undefined) return { place, record };
  }
  return undefined;
}

export function idOf(record: LogRecord | undefined): Uint8Array | null {
  return record?.headers.findLast(({ key }) => key === JOB_HEADER.id)?.value ?? null;
}

export async function readRecordAt(client: KafkaClient, place: Place): Promise<LogRecord | undefined> {
  for await (const { records } of readWhole(client, { ...place, from: place.offset, to: place.offset + 1 }))
    if (records[0] !== undefined) return records[0];
  return undefined;
}
