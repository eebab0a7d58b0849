/**
 * The program of the thread that parses schemas. Running brokers of version 0.2.0 may start this file during an
 * upgrade, so it must keep serving their calls (test/package-replaced.test.ts).
 */
import { answerSchemaCall } from '../../modules/schema-registry/thread/answer-schema-call.ts';
import { serveThread } from '../../node/serve-thread.ts';

// Producers wait for this thread when they start.
serveThread(answerSchemaCall, { givesWay: false });
