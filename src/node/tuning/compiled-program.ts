/**
 * A CommonJS bundle with a V8 code cache from an earlier run. With the same V8 version, cached code is neither parsed
 * nor compiled. Other versions compile the source as usual.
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

  /** Throws if `path` is missing. The cache depends on V8's flags, so the program must set its own afterwards. */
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

  /** Returns the program's exports. */
  run(): object {
    const module = { exports: {} };
    const execute = this.#script.runInThisContext() as ModuleFunction;
    execute(module.exports, createRequire(this.#path), module, this.#path, dirname(this.#path));
    return module.exports;
  }

  /** Saves the bytecode of everything that has run so far. */
  writeBytecode(): void {
    const path = bytecodePath(this.#path);
    const bytecode = this.#script.createCachedData();
    writeFileSync(`${path}.next`, Buffer.concat([bytecode, checksumOf(this.#source, bytecode)]), { flush: true });
    // The broker has set a private umask, but other users will run the program.
    chmodSync(`${path}.next`, 0o644);
    renameSync(`${path}.next`, path);
  }
}

export function bytecodePath(path: string): string {
  return `${path}.bytecode`;
}

/** Undefined unless the checksum matches. V8 checks only the source's length, and would run corrupt bytecode. */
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
  // V8 accepts the bytecode of another platform, and then crashes. A folder can be shared with a container or WSL.
  const platform = crc32(`${process.platform} ${process.arch}`);
  checksum.writeUInt32LE(crc32(bytecode, crc32(source, platform)));
  return checksum;
}
