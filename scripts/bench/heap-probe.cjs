// Preloaded into a broker that runs with --expose-gc. SIGWINCH writes the size of its live heap to the file `heap`.
const { renameSync, writeFileSync } = require('node:fs');

if (require('node:worker_threads').isMainThread) {
  process.on('SIGWINCH', () => {
    globalThis.gc();
    writeFileSync('heap.next', `${process.memoryUsage().heapUsed}`);
    renameSync('heap.next', 'heap');
  });
}
