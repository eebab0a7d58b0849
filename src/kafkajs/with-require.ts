import { createRequire } from 'node:module';

/**
 * Lends a global `require` while `load` runs. In an application that is bundled into an ES module, esbuild looks for one
 * whenever CommonJS code, such as kafkajs, requires something outside the bundle.
 */
export function withRequire<Loaded>(load: () => Loaded): Loaded {
  if ('require' in globalThis) return load();
  Reflect.set(globalThis, 'require', createRequire(import.meta.url));
  try {
    return load();
  } finally {
    Reflect.deleteProperty(globalThis, 'require');
  }
}
