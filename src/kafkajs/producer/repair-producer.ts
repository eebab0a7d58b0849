/** Replaces the methods of a kafkajs producer that send. docs/internals/kafkajs-repairs.md follows a call through them. */
import { AsyncResource } from 'node:async_hooks';
import type { Producer, ProducerBatch, ProducerConfig, RecordMetadata } from 'kafkajs';
import { produceApi } from '../../kafka-protocol/messages/produce.ts';
import type { Load, Parts } from '../internals.ts';
import { durationOf, retrySettings } from '../retry-settings.ts';
import { BrokerLinks } from './broker-links.ts';
import { ProducerIds } from './producer-ids.ts';
import type { ProducerKit } from './producer-kit.ts';
import { nowMs } from './real-time.ts';
import { RetryBudget, type RetryPolicy } from './retry-budget.ts';
import { withSend } from './send-call.ts';
import { SharedRequests } from './shared-requests.ts';
import { Transactions } from './transactions.ts';

/** With unlimited retries, a disconnect would otherwise last as long as an outage. */
const DISCONNECT_MS = 30_000;

export function repairProducer(producer: Producer, parts: Parts<ProducerConfig>, load: Load): void {
  const { cluster, idempotent = false, transactionalId, transactionTimeout = 60_000 } = parts;
  const plain = { ...producer };
  const outageMs = durationOf(retrySettings(cluster.clientRetry, load));
  const policy: RetryPolicy = { ...retrySettings(parts.retry, load), outageMs, endMs: Number.POSITIVE_INFINITY };
  const kit = kitFor(producer, parts, policy, load);
  const ids = new ProducerIds(kit, idempotent);
  const requests = new SharedRequests(kit, ids);
  const createMessageProducer = load('producer/messageProducer');
  let status: 'connected' | 'disconnecting' | 'disconnected' = 'disconnected';
  /** Calls of `connect()` and `disconnect()` during a disconnect take their turns after it. */
  let lastTurn: Promise<void> | undefined;
  /** Kafka before 0.11 has neither record batches nor idempotence. */
  let isAncient = false;

  /** kafkajs checks the arguments and the status, and then hands its own attempt to the retrier, which ignores it. */
  function send(through: SharedRequests, batch: ProducerBatch): Promise<RecordMetadata[]> {
    return createMessageProducer({
      idempotent: idempotent || through !== requests,
      getConnectionStatus: () => status,
      retrier: () => through.send(batch),
    }).sendBatch(batch);
  }

  async function sendBatch(batch: ProducerBatch): Promise<RecordMetadata[]> {
    return isAncient && status === 'connected' ? plain.sendBatch(batch) : send(requests, batch);
  }
  Object.assign(producer, withSend(sendBatch));

  const transactions = transactionalId
    ? new Transactions(kit, cluster, { transactionalId, transactionTimeoutMs: Math.trunc(transactionTimeout) }, send)
    : undefined;
  if (transactions !== undefined) producer.transaction = () => transactions.begin();

  // `connect()` gets the producer id through these two methods.
  if (idempotent) {
    Object.assign(cluster, {
      refreshMetadataIfNecessary: () => undefined,
      findControllerBroker: () => ({ initProducerId: () => ids.renew() }),
    });
  }
  producer.on(producer.events.CONNECT, () => {
    status = 'connected';
    transactions?.open();
    const seed = cluster.brokerPool.seedBroker;
    if (!seed?.versions) return;
    isAncient = (seed.versions[produceApi.key]?.maxVersion ?? 0) < produceApi.versions.min;
    if (!isAncient) kit.links.adopt(seed);
  });
  producer.on(producer.events.DISCONNECT, () => {
    status = 'disconnected';
  });

  async function disconnect(): Promise<void> {
    status = 'disconnecting';
    policy.endMs = nowMs() + DISCONNECT_MS;
    await Promise.all([requests.idle(), transactions?.close()]);
    policy.endMs = Number.POSITIVE_INFINITY;
    requests.forgetMetadata();
    kit.links.closeAll();
    await plain.disconnect();
  }

  function inTurn(work: () => Promise<void>): Promise<void> {
    const turn = (lastTurn?.then(work, work) ?? work()).finally(() => {
      if (lastTurn === turn) lastTurn = undefined;
    });
    lastTurn = turn;
    return turn;
  }
  producer.connect = () => (lastTurn === undefined ? plain.connect() : inTurn(plain.connect));
  producer.disconnect = () => inTurn(disconnect);
}

function kitFor(
  producer: Producer,
  { cluster, createPartitioner, idempotent = false }: Parts<ProducerConfig>,
  policy: RetryPolicy,
  load: Load,
): ProducerKit {
  const context = new AsyncResource('KafkajsProducer');
  return {
    load,
    errors: load('errors'),
    links: new BrokerLinks(cluster, load, idempotent),
    logger: producer.logger(),
    metadataMaxAge: cluster.brokerPool.metadataMaxAge,
    partitioner: (createPartitioner ?? load('producer/partitioners').DefaultPartitioner)(),
    newBudget: () => new RetryBudget(policy, load),
    detach: (work) => context.runInAsyncScope(work),
  };
}
