// The churn soak preloads this into a broker. On SIGUSR2 it collects all garbage, and prints what is still in use.
if (require('node:worker_threads').isMainThread) {
  process.on('SIGUSR2', () => {
    // The second collection frees the buffers that the first one found.
    globalThis.gc();
    globalThis.gc();
    const { heapUsed, external } = process.memoryUsage();
    const code = require('node:v8').getHeapCodeStatistics();
    const codeBytes = code.code_and_metadata_size + code.bytecode_and_metadata_size;
    process.stderr.write(`live-memory ${heapUsed} ${external} ${codeBytes}\n`);
  });
}
