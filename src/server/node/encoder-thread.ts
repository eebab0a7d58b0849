/** The program of the thread that makes a table's files; a file of its own in the package too. */
import { InlineEncoder } from '../../modules/lake/export/encoding/inline-encoder.ts';
import { answerEncoder } from '../../modules/lake/export/encoding/thread-encoder.ts';
import { isStartedByOwnBuild } from '../../node/program-files.ts';
import { serveThread } from '../../node/serve-thread.ts';

// Another version would misread the results, and could add wrong columns to a table. Its export waits and retries.
if (!isStartedByOwnBuild)
  throw new Error('Another version of Flotilla was installed. Restart this broker to export again');
serveThread((message) => answerEncoder(new InlineEncoder(), message));
