import { createRequire } from 'node:module';
import { getCallSites } from 'node:util';

/**
 * Lends a global `require` while `load` runs. In an application that is bundled into an ES module, esbuild looks for one
 * whenever CommonJS code, such as kafkajs, requires something outside the bundle.
 */
export function withRequire<Loaded>(load: () => Loaded): Loaded {
  if ('require' in globalThis) return load();
  Reflect.set(globalThis, 'require', requireFromBundle);
  try {
    return load();
  } finally {
    Reflect.deleteProperty(globalThis, 'require');
  }
}

/** Only the stack names the bundle's file, since a launcher such as pm2 may be the main program. */
function requireFromBundle(id: string): unknown {
  return createRequire(getCallSites(1, { sourceMap: false })[0]!.scriptName)(id);
}
