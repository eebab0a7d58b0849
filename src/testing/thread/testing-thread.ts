/**
 * The entry point of the thread in which the brokers of `flotilla/testing` run. Compiling them takes most of a first
 * start, and test runners start a process for each file. So the first run saves V8's bytecode beside the bundle.
 */

import { builtProgram } from '../../node/built-program.ts';
import { CompiledProgram } from '../../node/tuning/compiled-program.ts';
import type { serveClusters } from './serve-clusters.ts';

const program = new CompiledProgram(builtProgram('testing-brokers.cjs'));
let needsSaving = !program.isPrecompiled;

(program.run() as { serveClusters: typeof serveClusters }).serveClusters(() => {
  if (!needsSaving) return;
  needsSaving = false;
  try {
    program.writeBytecode();
  } catch {
    // The package may be read-only, or another process may be saving the same file. Starts are then only slower.
  }
});
