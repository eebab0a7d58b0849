/**
 * The bundles that a program runs on first use. By then, another version may have been installed over this one. So a
 * server reads them at its start, and its worker threads get them from its memory.
 */
import { readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { compileFunction } from 'node:vm';
import { workerData } from 'node:worker_threads';
import { COMMIT, VERSION } from '../std/version.ts';
import { buildStamp, builtProgram } from './built-program.ts';

export interface ProgramFiles {
  /** Source code by file name. */
  readonly bundles: Record<string, Uint8Array>;
  /** By package: the path of the native library that this process has loaded. */
  readonly addons: Record<string, string>;
}

const NATIVE_PACKAGES = ['@node-rs/crc32'];
const inherited = (workerData as { programFiles?: ProgramFiles } | null)?.programFiles;

export const programFiles: ProgramFiles = inherited ?? { bundles: {}, addons: {} };

/** Does nothing in a program that runs from source. */
export function holdProgramFiles(bundles: readonly string[]): void {
  if (import.meta.url.endsWith('.ts')) return;
  for (const name of bundles) readBundle(name);
  const loaded = Object.keys(createRequire(import.meta.url).cache).filter((path) => path.endsWith('.node'));
  for (const name of NATIVE_PACKAGES) {
    const path = loaded.find((each) => each.replaceAll('\\', '/').includes(`/node_modules/${name}`));
    if (path !== undefined) programFiles.addons[name] = path;
  }
}

/** Throws if the bundle is not held yet, and its file belongs to another build or is incomplete. */
export function readBundle(name: string): Uint8Array {
  const held = programFiles.bundles[name];
  if (held !== undefined) return held;
  const source = readFileSync(builtProgram(name));
  if (source.lastIndexOf(buildStamp(VERSION, COMMIT)) < 0) {
    throw new Error(
      `${builtProgram(name)} is from another build of Flotilla. Start again when its installation is done`,
    );
  }
  // Threads share it without a copy.
  const shared = new Uint8Array(new SharedArrayBuffer(source.length));
  shared.set(source);
  programFiles.bundles[name] = shared;
  return shared;
}

/** Runs a bundle and returns its exports. The build puts this call in place of the bundle's import. */
export function runBundle(name: string): object {
  const filename = builtProgram(name);
  const module = { exports: {} };
  const source = Buffer.from(readBundle(name).buffer).toString();
  const run = compileFunction(source, ['exports', 'require', 'module', '__filename'], { filename });
  run(module.exports, createRequire(filename), module, filename);
  return module.exports;
}
