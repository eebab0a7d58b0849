import { mkdirSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { ROOT } from './build.ts';

/** Gives the application in `directory` this work tree as `flotilla`, and the same copy of kafkajs, as npm would. */
export function linkPackage(directory: string): void {
  mkdirSync(join(directory, 'node_modules'));
  symlinkSync(ROOT, join(directory, 'node_modules/flotilla'));
  symlinkSync(join(ROOT, 'node_modules/kafkajs'), join(directory, 'node_modules/kafkajs'));
}
