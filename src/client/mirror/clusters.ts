import { type MirrorProblem, mirrorProblem } from '../../admin-api/mirror.ts';
import { LEVEL } from '../../std/feature-level.ts';
import { messageOf } from '../../std/message-of.ts';
import { readFeatureLevel, whyLacking } from '../feature-level.ts';
import { isFinalError, type KafkaClient } from '../kafka-client.ts';

export interface Clusters {
  /** Nothing is written to it. */
  readonly source: KafkaClient;
  readonly target: KafkaClient;
}

/** The mirror could only go on by guessing. */
export class MirrorStop extends Error {
  readonly problem: MirrorProblem;

  constructor(cause: string, remedy: string) {
    super(`${cause}. ${remedy}`);
    this.problem = mirrorProblem(cause, remedy, true);
  }
}

export function problemOf(error: unknown): MirrorProblem {
  if (error instanceof MirrorStop) return error.problem;
  const remedy = isFinalError(error)
    ? 'Resolve that, and the mirror goes on'
    : 'Check both clusters. The mirror keeps trying';
  return mirrorProblem(messageOf(error), remedy, isFinalError(error));
}

/** A `catch` handler, because the same error could come from either cluster. */
export function onSource(error: Error): never {
  error.message = `On the source: ${error.message}`;
  throw error;
}

export async function expectMirrors(target: KafkaClient): Promise<void> {
  const { before, highest } = await readFeatureLevel(target);
  if (highest === 1)
    throw new Error('The target is not Flotilla. --bootstrap-server names the target, and --from the source');
  const problem = whyLacking('The target of a mirror', LEVEL.mirrors, before);
  if (problem !== undefined) throw new Error(problem);
}

export async function expectTwoClusters({ source, target }: Clusters): Promise<void> {
  const [from, to] = await Promise.all([source.metadata([]).catch(onSource), target.metadata([])]);
  if (
    from.clusterId === to.clusterId &&
    from.brokers.some((some) => to.brokers.some((other) => some.host === other.host && some.port === other.port))
  )
    throw new Error('The source and the target are the same cluster. Name the target with --bootstrap-server');
}
