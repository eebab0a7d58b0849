/** Groups with order by key, whose topics have a running job, one that waits for its key, a free one and two delayed ones. */
import { Producer } from '../../src/client/producer.ts';
import { createTopic } from '../../src/client/topics.ts';
import { RUN_AT_HEADER } from '../../src/kafka-protocol/run-at-header.ts';
import { ShareAdmin, ShareMember } from '../support/clients/share-member.ts';

/** Each group reads the topic of the same name. */
const GROUPS = { first: 'ordered-first', last: 'ordered-last' };
const RUN_AT_MS = Date.UTC(2200, 0);
const TOPIC_CONFIGS = { 'retention.ms': -1, 'delayed.delivery.enable': true, 'delayed.delivery.max.ms': RUN_AT_MS };

export async function writeDelayedJobs(port: number, part: keyof typeof GROUPS): Promise<void> {
  const admin = new ShareAdmin([`127.0.0.1:${port}`], GROUPS[part]);
  const { client, groupId: topic } = admin;
  const configs = Object.entries(TOPIC_CONFIGS).map(([name, value]) => ({ name, value: `${value}` }));
  await createTopic(client, topic, { partitions: 1, configs });
  await admin.configure({
    'share.auto.offset.reset': 'earliest',
    'share.key.ordering.enable': true,
    'share.record.lock.duration.ms': 3_600_000,
    'share.session.timeout.ms': 600_000,
  });
  const job = (key: string, runAtMs?: number) => ({
    timestamp: Date.now(),
    key: Buffer.from(key),
    value: Buffer.from(part),
    headers: runAtMs === undefined ? [] : [{ key: RUN_AT_HEADER, value: Buffer.from(`${runAtMs}`) }],
  });
  const producer = await Producer.open(client, topic);
  await producer.send([job('bob', RUN_AT_MS + 1), job('ada'), job('ada'), job('eve', RUN_AT_MS), job('bob')]);
  // Its connection stays open until the broker ends, or the lease would end too.
  const member = new ShareMember(admin, 'worker');
  await member.heartbeat(0);
  const { acquired } = await member.fetch(1, { worker: { takesLeases: true, takesSuspect: false } });
  if (acquired !== '1-1#1') throw new Error(`Share group ${topic} delivered "${acquired}"`);
  client.close();
}

export function readDelayedJobs(port: number): Promise<unknown[]> {
  return inEachGroup(port, async (admin) =>
    (await admin.offsets()).map(({ startOffset, counts, scheduled }) => ({ startOffset, counts, scheduled })),
  );
}

/** What a new member of each group gets. */
export function fetchFreeJobs(port: number): Promise<string[]> {
  return inEachGroup(port, async (admin) => {
    const member = new ShareMember(admin, 'newcomer');
    await member.heartbeat(0);
    return (await member.fetch(5).finally(() => member.client.close())).acquired;
  });
}

function inEachGroup<Result>(port: number, run: (admin: ShareAdmin) => Promise<Result>): Promise<Result[]> {
  const admins = Object.values(GROUPS).map((groupId) => new ShareAdmin([`127.0.0.1:${port}`], groupId));
  return Promise.all(admins.map((admin) => run(admin).finally(() => admin.client.close())));
}
