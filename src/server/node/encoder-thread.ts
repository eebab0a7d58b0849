/** The program of the thread that makes a table's files; a file of its own in the package too. */
import { InlineEncoder } from '../../modules/lake/export/encoding/inline-encoder.ts';
import { answerEncoder } from '../../modules/lake/export/encoding/thread-encoder.ts';
import { serveThread } from '../../node/serve-thread.ts';

serveThread((message) => answerEncoder(new InlineEncoder(), message));
