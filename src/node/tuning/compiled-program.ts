/**
 * A program in one CommonJS file, with the bytecode that V8 made of it in an earlier run beside it. A process that finds bytecode of its own version of V8 neither parses nor compiles what ran then; any
 * other compiles the source as usual.
 */
import { chmodSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { dirname } from 'node:path';
import { Script } from 'node:vm';
import { crc32 } from 'node:zlib';

type ModuleFunction = (
  exports: object,
  require: NodeJS.Require,
  module: { exports: object },
  filename: string,
  directory: string,
) => void;

const CHECKSUM_BYTES = 4;

export class CompiledProgram {
  readonly #path: string;
  readonly #source: Buffer;
  readonly #script: Script;

  /** Throws if there is no file at `path`. The bytecode depends on V8's flags: the program sets its own afterwards. */
  constructor(path: string) {
    this.#path = path;
    this.#source = readFileSync(path);
    const cachedData = readBytecode(path, this.#source);
    const source = this.#source.toString().replace(/^#!.*/, '');
    const wrapped = `(function (exports, require, module, __filename, __dirname) {${source}\n})`;
    this.#script = new Script(wrapped, { filename: path, ...(cachedData === undefined ? {} : { cachedData }) });
  }

  /** Whether there was bytecode, and this V8 could use it. */
  get isPrecompiled(): boolean {
    return this.#script.cachedDataRejected === false;
  }

  run(): void {
    const module = { exports: {} };
    const execute = this.#script.runInThisContext() as ModuleFunction;
    execute(module.exports, createRequire(this.#path), module, this.#path, dirname(this.#path));
  }

  /** Leaves the bytecode of all that ran so far for later processes. */
  writeBytecode(): void {
    const path = bytecodePath(this.#path);
    const bytecode = this.#script.createCachedData();
    writeFileSync(`${path}.next`, Buffer.concat([bytecode, checksumOf(this.#source, bytecode)]), { flush: true });
    // The broker that ran in this process has made its files private. Another user will run the program.
    chmodSync(`${path}.next`, 0o644);
    renameSync(`${path}.next`, path);
  }
}

/** Where the bytecode of the program at `path` is. */
export function bytecodePath(path: string): string {
  return `${path}.bytecode`;
}

/** Undefined unless it is as it was written, and of this source: V8 compares the length of the source only, and runs whatever it finds. */
function readBytecode(path: string, source: Buffer): Buffer | undefined {
  let file: Buffer;
  try {
    file = readFileSync(bytecodePath(path));
  } catch {
    return undefined;
  }
  const bytecode = file.subarray(0, -CHECKSUM_BYTES);
  return checksumOf(source, bytecode).equals(file.subarray(-CHECKSUM_BYTES)) ? bytecode : undefined;
}

function checksumOf(source: Buffer, bytecode: Buffer): Buffer {
  const checksum = Buffer.alloc(CHECKSUM_BYTES);
  checksum.writeUInt32LE(crc32(bytecode, crc32(source)));
  return checksum;
}
