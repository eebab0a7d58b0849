import { createRequire } from 'node:module';
import { basename } from 'node:path';
import { fileURLToPath, pathToFileURL } from 'node:url';
import { Worker } from 'node:worker_threads';
import { programFiles, readBundle } from './program-files.ts';

/** Excludes buffers. A worker that exceeds it is terminated, and the process survives. */
const HEAP_MIB_MAX = 1024;

/** Reads no file. The system finds a loaded library by its path, even if that file has been replaced or removed. */
const RUN_BUNDLE = `
  const { name, filename, programFiles: { bundles, addons } } = require('node:worker_threads').workerData;
  const { prototype, createRequire } = require('node:module');
  const requireFile = prototype.require;
  const opened = {};
  prototype.require = function (id) {
    if (!Object.hasOwn(addons, id)) return requireFile.call(this, id);
    if (opened[id] === undefined) process.dlopen((opened[id] = { exports: {} }), require('node:path').toNamespacedPath(addons[id]));
    return opened[id].exports;
  };
  const source = Buffer.from(bundles[name].buffer).toString();
  require('node:vm').compileFunction(source, ['require', '__filename'], { filename })(createRequire(filename), filename);`;

/** `program` is one of this build's bundles, or a TypeScript file, which is run with tsx. */
export function startWorker(program: URL): Worker {
  const filename = fileURLToPath(program);
  const name = basename(filename);
  const isSource = name.endsWith('.ts');
  if (!isSource) readBundle(name);
  return new Worker(isSource ? runSource(program) : RUN_BUNDLE, {
    eval: true,
    workerData: { name, filename, programFiles },
    resourceLimits: { maxOldGenerationSizeMb: HEAP_MIB_MAX },
  });
}

/** Workers do not inherit the process's loader. */
function runSource(program: URL): string {
  const loader = pathToFileURL(createRequire(program).resolve('tsx/esm/api').replace(/cjs$/, 'mjs')).href;
  return `import('${loader}').then(({ tsImport }) => tsImport('${program.href}', '${program.href}'))`;
}
