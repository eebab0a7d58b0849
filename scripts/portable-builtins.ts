import type { Plugin } from 'esbuild';

/**
 * Loads Node's modules in a library that an application may bundle into an ES module, where `require` throws.
 * `require` still comes first, because test runners and tracing libraries replace modules there.
 */
export const portableBuiltins: Plugin = {
  name: 'portable-builtins',
  setup({ onResolve, onLoad }) {
    onResolve({ filter: /^node:/ }, ({ path, namespace }) =>
      namespace === 'builtin' ? { path, external: true } : { path, namespace: 'builtin' },
    );
    onLoad({ filter: /./, namespace: 'builtin' }, ({ path }) => ({
      contents: `try { module.exports = require('${path}'); } catch { module.exports = process.getBuiltinModule('${path}'); }`,
    }));
  },
};
