/** Notes what a consumer gives to its handler, so that transactions can be fenced. See ../deliveries.ts. */
import type { Batch, Consumer } from 'kafkajs';
import { entryOf } from '../../std/entry-of.ts';
import { clients, type Delivery, type Generation, type Reader } from '../deliveries.ts';
import type { Load } from '../internals.ts';
import { wrap } from '../wrap.ts';
import { Generations } from './generations.ts';
import type { ConsumerCluster, ConsumerGroup, Runner } from './internals.ts';

/** For each partition. An application may commit a batch after its handler has ended. */
const GENERATIONS_KEPT = 4;

/** Returns the repair for each of the consumer's runners. */
export function noteDeliveries(
  consumer: Consumer,
  cluster: ConsumerCluster,
  groupId: string,
  load: Load,
): (runner: Runner) => void {
  const byPartition = new Map<string, Delivery[]>();
  const generations = new Generations(load);
  const reader = {
    groupId,
    clusterId: undefined as Reader['clusterId'],
    deliveriesOf: (topic: string, partition: number): Delivery[] => byPartition.get(`${topic}/${partition}`) ?? [],
  };

  function deliveryOf(batch: Batch, group: ConsumerGroup, generation: Generation): Delivery {
    const deliveries = entryOf(byPartition, `${batch.topic}/${batch.partition}`, () => []);
    if (deliveries[0]?.generation !== generation)
      deliveries.unshift(newDelivery(batch, generation, group, generations));
    deliveries.splice(GENERATIONS_KEPT);
    const delivery = deliveries[0]!;
    delivery.firstOffset = Math.min(delivery.firstOffset, Number(batch.firstOffset()));
    delivery.endOffset = Math.max(delivery.endOffset, Number(batch.lastOffset()) + 1);
    return delivery;
  }

  // Afterwards the application commits as an outsider, as it can without the repairs.
  for (const name of ['stop', 'disconnect'] as const) {
    wrap(consumer, name, (end) =>
      end().finally(() => {
        clients.readers.delete(reader);
        byPartition.clear();
      }),
    );
  }

  return (runner) => {
    const group = runner.consumerGroup;
    const origins = new WeakMap<Batch, Generation>();
    generations.follow(group);
    wrap(runner, 'fetch', async (fetch, nodeId) => {
      const origin = generations.currentOf(group);
      const batches = await fetch(nodeId);
      for (const batch of batches) origins.set(batch, origin);
      return batches;
    });
    wrap(runner, 'handleBatch', async (handle, batch) => {
      if (batch.isEmpty() || !runner.running) return handle(batch);
      generations.stopIfVoid(origins.get(batch));
      reader.clusterId = cluster.brokerPool.metadata?.clusterId ?? reader.clusterId;
      clients.readers.add(reader);
      const delivery = deliveryOf(batch, group, origins.get(batch)!);
      delivery.isOpen = true;
      delivery.beganMs = performance.now();
      const handled = clients.handling.run(delivery, handle, batch);
      return handled.finally(() => {
        delivery.isOpen = false;
      });
    });
  };
}

function newDelivery(
  { topic, partition }: Batch,
  generation: Generation,
  group: ConsumerGroup,
  generations: Generations,
): Delivery {
  return {
    generation,
    firstOffset: Number.POSITIVE_INFINITY,
    endOffset: 0,
    isOpen: false,
    beganMs: 0,
    committedOffset: undefined,
    committed(offset: number): void {
      this.committedOffset = offset;
      if (!generations.isCurrent(generation)) return;
      const { offsetManager } = group;
      group.cluster.markOffsetAsCommitted({ groupId: group.groupId, topic, partition, offset: `${offset}` });
      // If the handler fails after its commit, it must not get these records again.
      if (this.isOpen && offset > Number(offsetManager.resolvedOffsets[topic]?.[partition]))
        offsetManager.resolveOffset({ topic, partition, offset: `${offset - 1}` });
    },
  };
}
