/** The reader process of cold-scan.ts. Reads a source in a loop and reports MB/s. */

import { staticCredentials } from '../../src/node/s3/credentials.ts';
import { S3ObjectStore } from '../../src/node/s3/s3-object-store.ts';
import { tuneGarbageCollector } from '../../src/node/tuning/garbage-collector.ts';
import { readAll } from '../../test/support/clients/consume-throughput.ts';
import type { TopicLeaders } from '../../test/support/clients/raw-client.ts';
import { VERSITYGW_KEYS } from '../../test/verify/versitygw.ts';

export interface ScanOrder {
  /** A topic through its broker, or its objects over one connection to the bucket. */
  readonly source: (TopicLeaders & { readonly topic: string }) | { readonly endpoint: string; readonly bucket: string };
  readonly durationMs: number;
}

async function readOnce({ source }: ScanOrder): Promise<number> {
  if ('topic' in source) return (await readAll(source, source.topic)).bytes;
  const store = new S3ObjectStore({ ...source, region: 'us-east-1', credentials: staticCredentials(VERSITYGW_KEYS) });
  let bytes = 0;
  for (const { key } of (await store.list('')).objects) {
    if (key.includes('/tier/')) bytes += (await store.read(key))!.length;
  }
  return bytes;
}

tuneGarbageCollector();
process.on('message', async (order: ScanOrder) => {
  const beganMs = performance.now();
  let bytes = 0;
  while (performance.now() - beganMs < order.durationMs) bytes += await readOnce(order);
  process.send!(bytes / 1e3 / (performance.now() - beganMs));
});
