/** How Node services use kafkajs. Each shape runs without and with the repairs of flotilla/kafkajs. */
import type { Cell, Context, Outcome, Workload } from '../workload.ts';
import { VARIANTS, type Variant } from './clients.ts';
import { consumeManyPartitions } from './many-partitions.ts';
import { requestAndReply } from './nestjs.ts';
import { type Sends, shareProducer } from './shared-producer.ts';

type Load = (context: Context, variant: Variant) => Promise<Outcome>;

function bothVariants(id: string, label: string, load: Load): Cell[] {
  return VARIANTS.map((variant) => ({
    id: `services-${id}-${variant}`,
    label: `${label}, ${variant} kafkajs`,
    run: (context) => load(context, variant),
  }));
}

function sending(sends: Sends): Load {
  return (context, variant) => shareProducer(context, variant, sends);
}

const UNLIKE = {
  codecs: [{ compression: 0 }, { compression: 1 }],
  acks: [{ acks: -1 }, { acks: 1 }],
  timeouts: [{ timeout: 30_000 }, { timeout: 20_000 }],
};

function unlikeCalls(): Cell[] {
  return Object.entries(UNLIKE).flatMap(([id, options]) => {
    const [sends, label] = [{ callers: 100, records: 1, options }, `100 callers with alternating ${id}`];
    return [
      ...bothVariants(id, label, sending(sends)),
      ...bothVariants(`${id}-far`, `${label}, round trip of 200 ms`, sending({ ...sends, roundTripMs: 200 })),
    ];
  });
}

export const services: Workload = {
  name: 'services',
  about: 'a shared producer, a consumer of 100 partitions and NestJS, with plain and with repaired kafkajs',
  everyday: false,
  async heat(context, secondsMin) {
    const endMs = performance.now() + secondsMin * 1000;
    do {
      for (const variant of VARIANTS) await shareProducer(context, variant, { callers: 10, records: 1 });
      await consumeManyPartitions(context, 'plain');
      await context.deleteTopics();
    } while (performance.now() < endMs);
  },
  cells: () => [
    ...bothVariants('callers', '100 callers, one record a send', sending({ callers: 100, records: 1 })),
    ...bothVariants('single', 'One caller, one record a send', sending({ callers: 1, records: 1 })),
    ...bothVariants('batch', 'One caller, 100 records a send', sending({ callers: 1, records: 100 })),
    ...unlikeCalls(),
    ...bothVariants('partitions', 'Consumer of 100 partitions', consumeManyPartitions),
    ...bothVariants('nestjs', 'NestJS, request and reply', requestAndReply),
  ],
};
