/** The command `flotilla-broker FILE.properties` as it is built: main.ts and what it imports in one file, compiled already. */
import { fileURLToPath } from 'node:url';
import { THREAD_POOL_SIZE } from '../node/disk/thread-pool-gate.ts';
import { CompiledProgram } from '../node/tuning/compiled-program.ts';
import { optimizeLessAtStart } from '../node/tuning/compiler-at-start.ts';
import { tuneGarbageCollector } from '../node/tuning/garbage-collector.ts';

// Node makes its threads when it first needs one: on Node 20 that is to read an ES module, which is too early for us. The command itself is CommonJS (scripts/bundle.ts).
if (typeof module === 'object') process.env.UV_THREADPOOL_SIZE ||= `${THREAD_POOL_SIZE}`;
new CompiledProgram(fileURLToPath(new URL('main.cjs', import.meta.url))).run();
// Not before: V8 takes no bytecode that was made under other flags, that of Node's own modules included.
tuneGarbageCollector();
optimizeLessAtStart();
