import { syncBuiltinESMExports } from 'node:module';
import { onTestFinished } from 'vitest';

/**
 * Replaces the next call of a function of one of Node's modules, also for code that has imported it already.
 * Test files share their modules, so `vi.mock` would miss such code, and would stay in force for the files that follow.
 */
export function replaceOnce<Name extends string>(
  module: Record<Name, unknown>,
  name: Name,
  replacement: (...args: never[]) => unknown,
): void {
  const original = module[name];
  const install = (implementation: unknown): void => {
    module[name] = implementation;
    syncBuiltinESMExports();
  };
  install((...args: never[]) => {
    install(original);
    return replacement(...args);
  });
  onTestFinished(() => install(original));
}
