/**
 * Tells kafkajs with `transactionTimeout: 0` from sarama. Their InitProducerId is the same and can open its connection,
 * so only the Metadata request before it differs. Any broker may have received that request. Sarama need not send one,
 * so a producer counts as kafkajs only if a broker knows of kafkajs's request.
 */
import { ErrorCode } from '../../kafka-protocol/error-codes.ts';
import type { InitProducerIdRequest, InitProducerIdResponse } from '../../kafka-protocol/messages/init-producer-id.ts';
import type { MetadataRequest } from '../../kafka-protocol/messages/metadata.ts';
import type { BrokerId } from '../../std/brands.ts';
import { crc32c } from '../../std/crc32c.ts';
import { definePeerService, json } from '../calls/peer-service.ts';
import type { HandlerServices } from '../handlers/handler-services.ts';
import type { AnyHandler, RequestContext } from '../network/dispatch.ts';
import { firstProducerEpoch, type Sender, type Starter, starterOf } from '../network/known-clients.ts';

type Times = Partial<Record<Starter, number>>;

/**
 * The milliseconds since each kind of client last started with the client id that has this checksum. With `started`,
 * the broker first notes that such a client has just started at the caller.
 */
export const CLIENT_STARTS = definePeerService({
  name: 'gateway.client-starts',
  request: json<{ checksum: number; started?: Starter }>(),
  response: json<Times>(),
});

const CLIENT_IDS_MAX = 10_000;
const CALL_TIMEOUT_MS = 1_000;
/** When an application repeats a failed `connect()`, kafkajs reuses metadata of up to this age. */
const METADATA_AGE_MS_MAX = 300_000;
/** How many other brokers learn of a start of kafkajs, whose own broker may fail before the InitProducerId. */
const WITNESSES = 2;
const WITNESS_TIMEOUT_MS = 100;

/** When clients last started, by client id. An address can differ between a client's connections. */
export class ClientStarts {
  readonly #services: HandlerServices;
  /** Oldest first. */
  readonly #startsMs = new Map<number, Times>();

  constructor(services: HandlerServices) {
    this.#services = services;
    CLIENT_STARTS.serve(services.raft, ({ checksum, started }) => {
      if (started !== undefined) this.#note(checksum, started);
      return this.#agesOf(checksum);
    });
  }

  /** For a start of kafkajs, it waits briefly until another broker knows of it. It never rejects. */
  async observe(request: MetadataRequest, sender: Sender): Promise<void> {
    const starter = starterOf(request, sender);
    if (starter === undefined) return;
    const checksum = checksumOf(sender);
    this.#note(checksum, starter);
    if (starter !== 'kafkajs') return;
    const { cluster, raft } = this.#services;
    const others = cluster.liveBrokers().filter((to) => to !== cluster.brokerId);
    const tell = (to: BrokerId): Promise<Times> =>
      CLIENT_STARTS.call(raft, to, { checksum, started: starter }, WITNESS_TIMEOUT_MS);
    await Promise.any(others.slice(0, WITNESSES).map(tell)).catch(() => {});
  }

  /** Wraps InitProducerId. */
  withFirstEpoch(ordinary: AnyHandler): AnyHandler {
    const handle = async (body: unknown, context: RequestContext): Promise<InitProducerIdResponse> => {
      const { transactionalId, transactionTimeoutMs } = body as InitProducerIdRequest;
      const response = (await ordinary.handle(body, context)) as InitProducerIdResponse;
      if (transactionalId !== null || response.errorCode !== ErrorCode.NONE) return response;
      const hasKafkajsStarted = (): Promise<boolean> => this.#hasKafkajsStarted(checksumOf(context));
      return { ...response, producerEpoch: await firstProducerEpoch(transactionTimeoutMs, context, hasKafkajsStarted) };
    };
    return { ...ordinary, handle };
  }

  #note(checksum: number, starter: Starter): void {
    const startsMs = { ...this.#startsMs.get(checksum), [starter]: this.#services.clock.monotonicMs() };
    this.#startsMs.delete(checksum);
    if (this.#startsMs.size === CLIENT_IDS_MAX) this.#startsMs.delete(this.#startsMs.keys().next().value!);
    this.#startsMs.set(checksum, startsMs);
  }

  async #hasKafkajsStarted(checksum: number): Promise<boolean> {
    const { cluster, raft } = this.#services;
    const others = [...cluster.image.brokers.keys()].filter((broker) => broker !== cluster.brokerId);
    const calls = others.map((to) => CLIENT_STARTS.call(raft, to, { checksum }, CALL_TIMEOUT_MS));
    const ages = [this.#agesOf(checksum), ...(await Promise.all(calls.map((call) => call.catch((): Times => ({})))))];
    const latest = (starter: Starter): number =>
      Math.min(...ages.map((each) => each[starter] ?? Number.POSITIVE_INFINITY));
    // If both have started lately, both get kafkajs's rules, without which kafkajs cannot continue.
    return latest('kafkajs') < Math.max(METADATA_AGE_MS_MAX, latest('lookalike'));
  }

  #agesOf(checksum: number): Times {
    const nowMs = this.#services.clock.monotonicMs();
    const ages = Object.entries(this.#startsMs.get(checksum) ?? {}).map(([starter, ms]) => [starter, nowMs - ms]);
    return Object.fromEntries(ages);
  }
}

function checksumOf({ clientId }: Sender): number {
  return crc32c(Buffer.from(clientId ?? ''));
}
