/** The program of the thread that recompresses batches. */
import { answerRecompression } from '../../broker/partition/recompression/recompression-calls.ts';
import { serveThread } from '../../node/serve-thread.ts';

// Producers wait for this thread.
serveThread(answerRecompression, { givesWay: false });
