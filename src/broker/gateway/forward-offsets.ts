/** Forwards ListOffsets and DeleteRecords to each partition's leader, retrying through a failover. */
import { ErrorCode } from '../../kafka-protocol/error-codes.ts';
import type { BrokerId } from '../../std/brands.ts';
import { sleep } from '../../std/sleep.ts';
import type { AnyHandler, RequestContext } from '../network/dispatch.ts';
import { closeClient, type GatewayParts, HOLD_MS_MAX, isOffline, RETRY_MS } from './gateway-parts.ts';
import { askBroker, brokerToAsk, byTopic, isWrongBroker } from './leader-requests.ts';

/** The shape shared by the requests and responses of both APIs. */
interface Topics<Partition> {
  readonly topics: readonly { readonly name: string; readonly partitions: readonly Partition[] }[];
}
type Wanted = { readonly partitionIndex: number };
type Answer = Wanted & { readonly errorCode: number };

interface Item {
  readonly topic: string;
  readonly wanted: Wanted;
  answer: Answer | undefined;
}

export async function forwardOffsets(
  parts: GatewayParts,
  handler: AnyHandler,
  request: Topics<Wanted>,
  context: RequestContext,
): Promise<(Topics<Answer> & { readonly throttleTimeMs: number }) | undefined> {
  const { clock, timers, choice } = parts;
  const arrivedMs = clock.monotonicMs();
  const items = request.topics.flatMap(({ name, partitions }) =>
    partitions.map((wanted): Item => ({ topic: name, wanted, answer: undefined })),
  );
  const ask = async (broker: BrokerId, share: readonly Item[]): Promise<void> => {
    const part = { ...request, topics: topicsOf(share, ({ wanted }) => wanted) };
    const { response, cancel } = askBroker<Topics<Answer>>(parts, broker, handler, part, context);
    const timer = timers.after(Math.max(0, arrivedMs + HOLD_MS_MAX - clock.monotonicMs()), cancel);
    const answers = (await response)?.topics.flatMap(({ partitions }) => partitions) ?? [];
    timer.cancel();
    for (const [position, answer] of answers.entries()) {
      if (!isWrongBroker(parts, broker, answer.errorCode)) share[position]!.answer = answer;
    }
  };
  const isHopeless = ({ topic, wanted }: Item): boolean => {
    const placement = parts.cluster.image.topics.get(topic)?.partitions[wanted.partitionIndex];
    return placement !== undefined && isOffline(parts, placement);
  };
  for (let open = items; !context.isClosed;) {
    const shares = Map.groupBy(open, ({ topic, wanted }) =>
      brokerToAsk(parts, context, handler.access[0]!, topic, wanted.partitionIndex),
    );
    await Promise.all([...shares].map(([broker, share]) => broker !== undefined && ask(broker, share)));
    open = open.filter(({ answer }) => answer === undefined);
    const heldMs = clock.monotonicMs() - arrivedMs;
    if (open.every(isHopeless) || heldMs >= HOLD_MS_MAX)
      return { throttleTimeMs: 0, topics: topicsOf(items, answerOf) };
    if (choice.isBetterElsewhere) closeClient(parts, context, 'cut_off');
    else await sleep(timers, RETRY_MS);
  }
  return undefined;
}

function topicsOf<Partition>(items: readonly Item[], valueFor: (item: Item) => Partition): Topics<Partition>['topics'] {
  return byTopic(items, valueFor).map(({ topic, partitions }) => ({ name: topic, partitions }));
}

/** The low watermark is for DeleteRecords; the encoder of ListOffsets does not know the field. */
function answerOf({ wanted: { partitionIndex }, answer }: Item): Answer & { readonly lowWatermark?: number } {
  return answer ?? { partitionIndex, errorCode: ErrorCode.NOT_LEADER_OR_FOLLOWER, lowWatermark: -1 };
}
