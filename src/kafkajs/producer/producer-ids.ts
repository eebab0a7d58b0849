/**
 * The bug: `connect()` of an idempotent producer fails if any partition of the cluster is offline, or if the controller
 * is down. Here any broker is asked for the producer id, with retries.
 */
import { IDENTITY_REQUEST, type Identity } from '../../client/produce-requests.ts';
import { ErrorCode } from '../../kafka-protocol/error-codes.ts';
import { initProducerIdApi } from '../../kafka-protocol/messages/init-producer-id.ts';
import { exchange, protocolError } from '../exchange.ts';
import type { Broker } from '../internals.ts';
import type { PartitionSends } from './partition-sends.ts';
import type { ProducerKit } from './producer-kit.ts';
import { withRetries } from './retry-budget.ts';
import type { Admission } from './shared-requests.ts';

const NO_IDENTITY: Identity = { producerId: -1, producerEpoch: -1 };

/** Admits partitions outside transactions. They share a producer id, and each raises its own epoch. */
export class ProducerIds implements Admission {
  readonly kind: 'plain' | 'idempotent';
  readonly transactionalId = null;
  readonly #kit: ProducerKit;
  /** A partition takes an id only once. It needs another when it has run out of epochs. */
  #newest: { readonly identity: Identity; readonly takers: Set<PartitionSends> } | undefined;

  constructor(kit: ProducerKit, isIdempotent: boolean) {
    this.#kit = kit;
    this.kind = isIdempotent ? 'idempotent' : 'plain';
  }

  isAdmitted(sends: PartitionSends): boolean {
    if (this.kind === 'plain') sends.outbox.identity ??= NO_IDENTITY;
    if (sends.outbox.identity === undefined && this.#newest?.takers.has(sends) === false) {
      this.#newest.takers.add(sends);
      sends.outbox.identity = this.#newest.identity;
    }
    return sends.outbox.identity !== undefined;
  }

  async admit(partitions: readonly PartitionSends[]): Promise<void> {
    await this.renew().catch((error: Error) => {
      for (const { outbox } of partitions) outbox.failAll(error);
    });
  }

  async renew(): Promise<Identity> {
    const { links, newBudget } = this.#kit;
    const identity = await withRetries(newBudget(), async (isRetry) =>
      links.use(await links.anyBroker(isRetry), (broker) => initProducerId(this.#kit, broker, IDENTITY_REQUEST.body)),
    );
    this.#newest = { identity, takers: new Set() };
    return identity;
  }
}

export async function initProducerId(
  kit: ProducerKit,
  broker: Broker,
  body: typeof IDENTITY_REQUEST.body,
): Promise<Identity> {
  const { errorCode, producerId, producerEpoch } = await exchange(kit.load, broker, initProducerIdApi, body);
  if (errorCode !== ErrorCode.NONE) throw protocolError(kit.load, errorCode);
  return { producerId, producerEpoch };
}
