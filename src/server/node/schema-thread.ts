/** The program of the thread that parses schemas. */
import { answerSchemaCall } from '../../modules/schema-registry/thread/answer-schema-call.ts';
import { serveThread } from '../../node/serve-thread.ts';

// Producers wait for this thread when they start.
serveThread(answerSchemaCall, { givesWay: false });
