/**
 * Fuzzes every API version. Each request must produce an encodable response or close the connection, because any other
 * outcome would stop the broker.
 */

import { describe, expect, test } from 'vitest';
import { FakeBroker } from '../../../test/fakes/fake-broker.ts';
import { kafkaHandlers } from '../../../test/fakes/kafka-handlers.ts';
import { randomRequest } from '../../../test/fakes/random-request.ts';
import type { AnyApi } from '../../kafka-protocol/api.ts';
import { ALL_APIS } from '../../kafka-protocol/api-keys.ts';
import { ZERO_UUID } from '../../kafka-protocol/byte-reader.ts';
import { decodeRequest, decodeResponse, encodeResponse } from '../../kafka-protocol/headers.ts';
import { CONSUMER_OFFSETS_TOPIC } from '../../kafka-protocol/internal-topics.ts';
import { ProtocolError } from '../../kafka-protocol/protocol-error.ts';
import { encodeRecordBatch } from '../../kafka-protocol/records.ts';
import { HIGHEST_FEATURE_LEVEL } from '../../std/feature-level.ts';
import { SeededRandom } from '../../std/seeded-random.ts';
import type { HandlerTable } from '../network/dispatch.ts';

const REQUESTS_PER_VERSION = 12;
const LONG = 'é'.repeat(16_383);
const BYTES = [new Uint8Array(0), Buffer.alloc(70), encodeRecordBatch([{ timestamp: 1 }])];

/** A broker with some topics and groups, on which Produce completes immediately. */
class AnyBroker {
  readonly broker = new FakeBroker();
  readonly handlers: HandlerTable;
  readonly random: SeededRandom;
  asked: Uint8Array = BYTES[0]!;
  /** Strings for requests: meaningful names, plus ids from earlier responses. */
  readonly strings = ['t', 'elsewhere', 'g', 'consumer', 'range', 'retention.ms', '1', '', '..', '\0', LONG];

  constructor(seed: number) {
    this.random = new SeededRandom(seed);
    const { broker } = this;
    if (seed % 2 === 0) broker.featureLevel = HIGHEST_FEATURE_LEVEL;
    broker.services.cluster.routes.request = () => Promise.reject(new Error('The link is down'));
    broker.addTopic('t', [1, 1]);
    broker.addTopic('elsewhere', [2, undefined]);
    broker.addTopic(CONSUMER_OFFSETS_TOPIC, [1]);
    for (const log of broker.partitions.values()) {
      log.append(10, 10);
      log.produce = (_records, _options, done) =>
        done({ errorCode: 0, baseOffset: 3, logAppendTimeMs: 5, logStartOffset: 1, errorMessage: LONG });
    }
    this.handlers = kafkaHandlers(broker, this.random);
  }

  /** Returns the response after encoding and decoding it; undefined if the request is still parked. */
  async ask(api: AnyApi, version: number): Promise<unknown> {
    const uuids = [ZERO_UUID, this.broker.topics.get('t')!.topicId, 'AAAAAAAAAAAAAAAAAAAABg'];
    const words = { strings: this.strings, uuids, bytes: BYTES };
    const frame = randomRequest(api, version, 7, this.random, words).subarray(4);
    this.asked = frame;
    const context = { ...this.broker.context(version), clientId: this.random.chance(0.3) ? LONG : 'c' };
    let answer: unknown;
    let failure: unknown;
    const handling = Promise.resolve()
      .then(() => this.handlers.find(api.key, version)!.handle(decodeRequest(api, frame).body, context))
      .then((response) => {
        if (response === undefined) return;
        const encoded = Buffer.concat(encodeResponse(api, version, 7, response as never)).subarray(4);
        answer = decodeResponse(api, version, encoded).body;
      })
      .catch((error: unknown) => {
        if (!(error instanceof ProtocolError)) failure = error;
      });
    await this.broker.time.runFor(this.random.pick([2, 20, 11_000]));
    // Late responses count too: a parked member gets one when the next member joins.
    void handling.then(() => failure !== undefined && Promise.reject(failure));
    if (failure !== undefined) throw failure;
    return answer;
  }

  /** Reuses assigned member ids in later requests. */
  learn(answer: unknown): void {
    const { memberId } = (answer ?? {}) as { memberId?: string | null };
    if (typeof memberId !== 'string' || this.strings.includes(memberId)) return;
    if (this.strings.length > 20) this.strings.splice(11, 1);
    this.strings.push(memberId);
  }
}

describe('random requests', () => {
  test.each([1, 2])('always get an encodable response (seed %i)', async (seed) => {
    const any = new AnyBroker(seed);
    const versions = ALL_APIS.flatMap((api) =>
      Array.from({ length: api.versions.max - api.versions.min + 1 }, (_, step) => ({
        api,
        version: api.versions.min + step,
      })),
    );
    const answered = new Set<string>();
    for (let left = versions.length * REQUESTS_PER_VERSION; left > 0; left--) {
      const { api, version } = any.random.pick(versions);
      try {
        const answer = await any.ask(api, version);
        if (answer !== undefined) answered.add(api.name);
        any.learn(answer);
      } catch (error) {
        const { body } = decodeRequest(api, any.asked);
        const asked = JSON.stringify(body).slice(0, 500);
        throw new Error(`${api.name} v${version} (seed ${seed}): ${asked}`, { cause: error });
      }
    }
    // Otherwise the requests are being rejected too early to test anything.
    expect([...answered].sort()).toEqual(ALL_APIS.map(({ name }) => name).sort());
  });
});
