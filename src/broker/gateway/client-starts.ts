/**
 * Tells kafkajs with `transactionTimeout: 0` from sarama. Their InitProducerId is the same and can open its connection,
 * so only the Metadata request before it differs. Any broker may have received that request.
 *
 *     request  = checksum of the client id int32
 *     response = milliseconds since kafkajs, and since a lookalike, started with that id: two float64
 */
import { ApiKey } from '../../kafka-protocol/api-keys.ts';
import { ErrorCode } from '../../kafka-protocol/error-codes.ts';
import type { InitProducerIdRequest, InitProducerIdResponse } from '../../kafka-protocol/messages/init-producer-id.ts';
import type { MetadataRequest } from '../../kafka-protocol/messages/metadata.ts';
import type { BrokerId } from '../../std/brands.ts';
import { crc32c } from '../../std/crc32c.ts';
import type { Clock } from '../../std/environment.ts';
import type { AnyHandler, RequestContext } from '../network/dispatch.ts';
import { firstProducerEpoch, type Sender, type Starter, starterOf } from '../network/known-clients.ts';
import type { GatewayParts } from './gateway-parts.ts';
import type { CallService } from './peer-calls.ts';

const CLIENT_IDS_MAX = 10_000;
const CALL_TIMEOUT_MS = 1_000;
/** If both start at about the same time, both get kafkajs's rules, without which kafkajs cannot continue. */
const KAFKAJS_LEAD_MS = 5_000;
/** When an application repeats a failed `connect()`, kafkajs reuses metadata of up to this age. */
const METADATA_AGE_MS_MAX = 300_000;

type Ages = Readonly<Record<Starter, number>>;

const NEVER: Ages = { kafkajs: Number.POSITIVE_INFINITY, lookalike: Number.POSITIVE_INFINITY };
/** Assumed for a broker that does not respond or has just started. Only a recent lookalike outweighs it. */
const UNKNOWN_AGES: Ages = { ...NEVER, kafkajs: 600_000 };

/** When clients last started at this broker, by client id. An address can differ between a client's connections. */
export class ClientStarts {
  readonly #clock: Clock;
  readonly #createdMs: number;
  /** Oldest first. */
  readonly #startsMs = new Map<number, Partial<Record<Starter, number>>>();

  constructor(clock: Clock) {
    this.#clock = clock;
    this.#createdMs = clock.monotonicMs();
  }

  observe(request: MetadataRequest, sender: Sender): void {
    const starter = starterOf(request, sender);
    if (starter === undefined) return;
    const key = keyOf(sender);
    const startsMs = { ...this.#startsMs.get(key), [starter]: this.#clock.monotonicMs() };
    this.#startsMs.delete(key);
    if (this.#startsMs.size === CLIENT_IDS_MAX) this.#startsMs.delete(this.#startsMs.keys().next().value!);
    this.#startsMs.set(key, startsMs);
  }

  agesOf(key: number): Ages {
    const nowMs = this.#clock.monotonicMs();
    const unseen = nowMs - this.#createdMs < METADATA_AGE_MS_MAX ? UNKNOWN_AGES : NEVER;
    const ageOf = (starter: Starter): number => {
      const startMs = this.#startsMs.get(key)?.[starter];
      return startMs === undefined ? unseen[starter] : nowMs - startMs;
    };
    return { kafkajs: ageOf('kafkajs'), lookalike: ageOf('lookalike') };
  }

  readonly service: CallService = (_, request, reply) => {
    const { kafkajs, lookalike } = this.agesOf(request.int32());
    reply((writer) => {
      writer.float64(kafkajs);
      writer.float64(lookalike);
    });
    return undefined;
  };
}

/** Wraps InitProducerId. */
export function withFirstEpoch(parts: GatewayParts, starts: ClientStarts, ordinary: AnyHandler): AnyHandler {
  const handle = async (body: unknown, context: RequestContext): Promise<InitProducerIdResponse> => {
    const { transactionalId, transactionTimeoutMs } = body as InitProducerIdRequest;
    const response = (await ordinary.handle(body, context)) as InitProducerIdResponse;
    if (transactionalId !== null || response.errorCode !== ErrorCode.NONE) return response;
    const producerEpoch = await firstProducerEpoch(transactionTimeoutMs, context, () =>
      hasKafkajsStarted(parts, starts, keyOf(context)),
    );
    return { ...response, producerEpoch };
  };
  return { ...ordinary, handle };
}

async function hasKafkajsStarted(parts: GatewayParts, starts: ClientStarts, key: number): Promise<boolean> {
  const { brokerId, image } = parts.cluster;
  const others = [...image.brokers.keys()].filter((broker) => broker !== brokerId);
  const ages = [starts.agesOf(key), ...(await Promise.all(others.map((broker) => askForAges(parts, broker, key))))];
  const latest = (starter: Starter): number => Math.min(...ages.map((each) => each[starter]));
  return latest('kafkajs') < latest('lookalike') + KAFKAJS_LEAD_MS;
}

function askForAges({ peers, timers }: GatewayParts, broker: BrokerId, key: number): Promise<Ages> {
  return new Promise((resolve) => {
    const call = peers.call(
      broker,
      ApiKey.InitProducerId,
      (writer) => writer.int32(key),
      (outcome) => {
        timer.cancel();
        if (outcome.kind !== 'answered') return resolve(UNKNOWN_AGES);
        resolve({ kafkajs: outcome.response.float64(), lookalike: outcome.response.float64() });
      },
    );
    if (call === undefined) return resolve(UNKNOWN_AGES);
    const timer = timers.after(CALL_TIMEOUT_MS, () => {
      call.cancel();
      resolve(UNKNOWN_AGES);
    });
  });
}

function keyOf({ clientId }: Sender): number {
  return crc32c(Buffer.from(clientId ?? '')) | 0;
}
