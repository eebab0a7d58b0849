/**
 * The program of the thread that recompresses batches. Running brokers of version 0.2.0 may start this file during an
 * upgrade, so it must keep serving their calls (test/package-replaced.test.ts).
 */
import { answerRecompression } from '../../broker/partition/recompression/recompression-calls.ts';
import type { RecompressionTask } from '../../broker/partition/recompression/recompression-task.ts';
import { Codec, canDecompress } from '../../kafka-protocol/compression.ts';
import { claimedCodec } from '../../kafka-protocol/record-batch.ts';
import { isStartedByOwnBuild } from '../../node/program-files.ts';
import { serveThread } from '../../node/serve-thread.ts';
import type { ThreadMessage } from '../../std/thread.ts';

function needsZstd({ body, bytes }: ThreadMessage): boolean {
  return (body as RecompressionTask[]).some(({ codec }, at) => [codec, claimedCodec(bytes[at]!)].includes(Codec.zstd));
}

function answer(message: ThreadMessage): Promise<ThreadMessage> {
  // npm installs the zstd library after this file. Ending the thread makes the producer retry, and the broker start
  // another one. This one would reject such batches for as long as it runs.
  if (!isStartedByOwnBuild && !canDecompress(Codec.zstd) && needsZstd(message)) process.exit(1);
  return answerRecompression(message);
}

// Producers wait for this thread.
serveThread(answer, { givesWay: false });
