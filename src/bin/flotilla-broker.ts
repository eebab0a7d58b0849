/** The built command `flotilla-broker`: runs the precompiled bundle of main.ts. */
import './require-node.ts';
import { fileURLToPath } from 'node:url';
import { THREAD_POOL_SIZE } from '../node/disk/thread-pool-gate.ts';
import { applyAllocatorEnvironment } from '../node/tuning/allocator-environment.ts';
import { CompiledProgram } from '../node/tuning/compiled-program.ts';

// A program that merely loads this file must not be started again.
if (typeof module === 'object' && require.main === module) applyAllocatorEnvironment();
// Node may create its thread pool to load an ES module, before this line. So the command is bundled as CommonJS.
if (typeof module === 'object') process.env.UV_THREADPOOL_SIZE ||= `${THREAD_POOL_SIZE}`;
new CompiledProgram(fileURLToPath(new URL('main.cjs', import.meta.url))).run();
