/** A client's side of a fetch session (KIP-227) on one broker, for benchmarks, chaos tests and the simulation. */
import type { DecodedResponseOf } from '../../../src/kafka-protocol/api.ts';
import { ErrorCode } from '../../../src/kafka-protocol/error-codes.ts';
import type { fetchApi } from '../../../src/kafka-protocol/messages/fetch.ts';

const TOPIC_IDS_FROM_VERSION = 13;

type Response = DecodedResponseOf<typeof fetchApi>;
export type PartitionAnswer = Response['responses'][number]['partitions'][number];

/** Replace it to change it: a request names only the objects that the session does not have yet. */
export interface Position {
  readonly topic: string;
  readonly topicId: string;
  readonly partition: number;
  readonly fetchOffset: number;
  readonly currentLeaderEpoch: number;
  readonly partitionMaxBytes: number;
}

/** The broker broke the rules of sessions. */
export class SessionError extends Error {
  override name = 'SessionError';
}

export class ClientSession {
  readonly #version: number;
  readonly #isWanted: boolean;
  #id = 0;
  #epoch = 0;
  #positions = new Map<string, Position>();
  /** Partitions that the next response must list, because they are new or had an error. */
  readonly #expected = new Set<string>();

  /** Without `isWanted`, every request is a full one that asks for no session. */
  constructor(version: number, isWanted: boolean) {
    this.#version = version;
    this.#isWanted = isWanted;
  }

  get isIncremental(): boolean {
    return this.#epoch > 0;
  }

  /** The fields of a request for these partitions. Pass its response to {@link accept}, or call {@link reset}. */
  request(positions: readonly Position[]) {
    const before = this.isIncremental ? this.#positions : new Map<string, Position>();
    if (!this.isIncremental) this.#expected.clear();
    this.#positions = new Map(positions.map((each) => [this.#nameOf(each, each.partition), each]));
    const changed: Position[] = [];
    for (const [name, position] of this.#positions) {
      if (!before.has(name)) this.#expected.add(name);
      if (before.get(name) !== position) changed.push(position);
      before.delete(name);
    }
    for (const name of before.keys()) this.#expected.delete(name);
    return {
      sessionId: this.#id,
      sessionEpoch: this.#isWanted ? this.#epoch : -1,
      topics: byTopic(changed, (position) => position),
      forgottenTopicsData: byTopic([...before.values()], ({ partition }) => partition),
    };
  }

  /** The partitions that the response lists. Throws a {@link SessionError}. */
  accept({ errorCode, sessionId, throttleTimeMs, responses }: Response): [Position, PartitionAnswer][] {
    if (errorCode !== ErrorCode.NONE) {
      // Requests are never repeated here, so the epoch is always right.
      const isEvicted = errorCode === ErrorCode.FETCH_SESSION_ID_NOT_FOUND && this.isIncremental;
      if (!isEvicted) throw new SessionError(`Epoch ${this.#epoch} of session ${this.#id} gets error ${errorCode}`);
      this.#id = 0;
      this.reset();
      return [];
    }
    if (this.isIncremental && sessionId !== this.#id)
      throw new SessionError(`Session ${this.#id} becomes ${sessionId}`);
    this.#id = sessionId;
    this.#epoch = sessionId === 0 ? 0 : this.#epoch + 1;
    if (throttleTimeMs > 0 && responses.length === 0) return [];
    const missing = new Set(this.#expected);
    const listed = responses.flatMap((topic) =>
      topic.partitions.map((answer): [Position, PartitionAnswer] => {
        const name = this.#nameOf(topic, answer.partitionIndex);
        const position = this.#positions.get(name);
        if (position === undefined) throw new SessionError(`A response lists ${name}, which is not in the session`);
        missing.delete(name);
        if (answer.errorCode === ErrorCode.NONE) this.#expected.delete(name);
        else this.#expected.add(name);
        return [position, answer];
      }),
    );
    if (missing.size > 0) throw new SessionError(`A response leaves out ${[...missing]}, which is new or had an error`);
    return listed;
  }

  /** The next request is a full one. */
  reset(): void {
    this.#epoch = 0;
  }

  #nameOf({ topic, topicId }: Pick<Position, 'topic' | 'topicId'>, partition: number): string {
    return `${this.#version >= TOPIC_IDS_FROM_VERSION ? topicId : topic}/${partition}`;
  }
}

function byTopic<Value>(positions: readonly Position[], valueFor: (position: Position) => Value) {
  return Array.from(Map.groupBy(positions, ({ topic, topicId }) => topic + topicId).values(), (own) => ({
    topic: own[0]!.topic,
    topicId: own[0]!.topicId,
    partitions: own.map(valueFor),
  }));
}
