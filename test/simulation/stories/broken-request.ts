/** A client disconnects in the middle of a request. The broker must release the memory of the part that it has read. */
import { encodeRequest } from '../../../src/kafka-protocol/headers.ts';
import { metadataApi } from '../../../src/kafka-protocol/messages/metadata.ts';
import { StoryCluster } from './story-cluster.ts';

const STEP_MS = 5_000;

export async function brokenRequest(seed: number): Promise<void> {
  const cluster = new StoryCluster(seed);
  await cluster.form();
  const node = cluster.random.pick(cluster.nodes);
  const heldBytes = (): number => node.memoryPools().find(({ name }) => name === 'requests')!.usedBytes;
  const request = Buffer.concat(encodeRequest(metadataApi, 4, { correlationId: 1, clientId: 'wire' }, { topics: [] }));
  const part = request.subarray(0, cluster.random.between(1, request.length - 1));
  const socket = await cluster.step(cluster.clients.connect(node.port));
  socket.write([part], () => undefined);
  await cluster.until(() => heldBytes() === part.length, STEP_MS, 'The start of a request is not counted');
  socket.destroy();
  await cluster.until(() => heldBytes() === 0, STEP_MS, 'A broken request keeps its memory');
}
