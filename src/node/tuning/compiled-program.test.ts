import { spawnSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { bytecodePath, CompiledProgram } from './compiled-program.ts';

const MODULE = new URL('./compiled-program.ts', import.meta.url).href;

let directory: string;
let path: string;

beforeEach(() => {
  directory = mkdtempSync(join(tmpdir(), 'flotilla-program-'));
  path = join(directory, 'program.cjs');
});
afterEach(() => rmSync(directory, { recursive: true, force: true }));

function write(result: string): void {
  const body = `return [typeof require('node:fs').readFileSync, __filename, ${JSON.stringify(result)}].join(' ');`;
  writeFileSync(path, `#!/usr/bin/env node\nfunction join() { ${body} }\nglobalThis.programResult = join();\n`);
}

/** Uses a child process, because V8 caches what this one has compiled. */
function run(platform: NodeJS.Platform = process.platform): { result: string; isPrecompiled: boolean } {
  const code = `
    import { CompiledProgram } from ${JSON.stringify(MODULE)};
    Object.defineProperty(process, 'platform', { value: '${platform}' });
    const program = new CompiledProgram(${JSON.stringify(path)});
    program.run();
    const { isPrecompiled } = program;
    process.umask(0o077);
    program.writeBytecode();
    console.log(JSON.stringify({ result: globalThis.programResult, isPrecompiled }));`;
  const { stdout, stderr } = spawnSync(process.execPath, ['--import', 'tsx', '--input-type=module', '--eval', code], {
    encoding: 'utf8',
  });
  if (stdout === '') throw new Error(stderr);
  return JSON.parse(stdout);
}

describe('CompiledProgram', () => {
  test('runs a CommonJS file, and again from the bytecode that the first run left', () => {
    write('one');
    const result = `function ${path} one`;
    expect(run()).toEqual({ result, isPrecompiled: false });
    expect(run()).toEqual({ result, isPrecompiled: true });
    expect(statSync(bytecodePath(path)).mode & 0o777, 'other users run it too').toBe(0o644);
  });

  test('does not use the bytecode of another platform, on which V8 would crash', () => {
    write('one');
    run('linux');
    expect(run('win32').isPrecompiled).toBe(false);
  });

  test('compiles from source if the bytecode is truncated, corrupt or from another program', () => {
    write('one');
    run();
    const bytecode = readFileSync(bytecodePath(path));
    writeFileSync(bytecodePath(path), bytecode.subarray(0, bytecode.length / 2));
    expect(run()).toEqual({ result: `function ${path} one`, isPrecompiled: false });
    const flipped = readFileSync(bytecodePath(path));
    flipped[Math.floor(flipped.length / 2)]! ^= 1;
    writeFileSync(bytecodePath(path), flipped);
    expect(run()).toEqual({ result: `function ${path} one`, isPrecompiled: false });
    write('two');
    expect(run()).toEqual({ result: `function ${path} two`, isPrecompiled: false });
  });

  test('says which file is not there', () => {
    expect(() => new CompiledProgram(path)).toThrow(path);
  });
});
