import type { PlacementStatus } from '../../../src/admin-api/placement.ts';
import { placementApi } from '../../../src/kafka-protocol/command-api.ts';
import { ErrorCode } from '../../../src/kafka-protocol/error-codes.ts';
import type { StoryCluster } from './story-cluster.ts';

export const PHASE_MS = 240_000;

/** Repeats a placement command until its status is as wanted. */
export async function askUntil(
  cluster: StoryCluster,
  { command, ...options }: { readonly command: string; readonly broker?: number; readonly host?: string },
  isReached: (status: PlacementStatus) => boolean,
): Promise<void> {
  const { client } = cluster;
  const attempt = async (): Promise<true | undefined> => {
    const answer = await client.ask(placementApi, 0, { command, options: Buffer.from(JSON.stringify(options)) });
    client.switchBroker();
    if (answer?.errorCode !== ErrorCode.NONE) return undefined;
    return isReached(JSON.parse(Buffer.from(answer.result).toString())) || undefined;
  };
  await cluster.retry(attempt, PHASE_MS, `Partitions or votes are stuck (${command} ${JSON.stringify(options)})`);
}
