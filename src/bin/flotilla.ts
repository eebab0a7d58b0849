/** What `flotilla` starts as a process. */
import './require-node.ts';
import { createRequire } from 'node:module';
import { kafkaToolAt } from '../cli/kafka-tools/kafka-tools.ts';
import { createProgram } from '../cli/program.ts';
import { applyAllocatorEnvironment } from '../node/tuning/allocator-environment.ts';
import { tuneRuntime } from '../node/tuning/tune-runtime.ts';
import { runProgram } from './run-program.ts';

/** A program of its own, which decides how this process ends. */
function runBroker(...args: readonly string[]): void {
  if (args[0] !== '--check') applyAllocatorEnvironment();
  process.argv.splice(2, Number.POSITIVE_INFINITY, ...args);
  createRequire(import.meta.url)('./flotilla-broker.cjs');
}

function tuneProcess(): void {
  applyAllocatorEnvironment();
  tuneRuntime(0);
}

runProgram(kafkaToolAt(process.argv[1] ?? '') ?? createProgram(runBroker, tuneProcess));
