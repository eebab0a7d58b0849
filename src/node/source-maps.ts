/** The package's source maps. They are compressed and lack the source text, and no running broker reads them. */
import { existsSync, readFileSync } from 'node:fs';
import { SourceMap, type SourceMapping } from 'node:module';
import { posix } from 'node:path';
import { gunzipSync } from 'node:zlib';
import { entryOf } from '../std/entry-of.ts';
import { builtProgram } from './built-program.ts';

/** JSON doubles the backslashes of a path on Windows. */
const POSITION = /dist[\\/]+src[\\/]+([a-z-]+\.c?js):([1-9]\d*):([1-9]\d*)/g;

export function packedMapOf(bundle: string): string {
  return builtProgram(`${bundle}.map.gz`);
}

export class SourceMaps {
  readonly #maps = new Map<string, SourceMap>();

  /** Replaces each position in a bundle with its position in the source. Other text stays as it is. */
  resolve(text: string): string {
    return text.replace(POSITION, (position, bundle: string, line: string, column: string) => {
      const entry: Partial<SourceMapping> | undefined = this.#mapOf(bundle)?.findEntry(+line - 1, +column - 1);
      if (entry?.originalSource === undefined) return position;
      return `${posix.join('dist/src', entry.originalSource)}:${entry.originalLine! + 1}:${entry.originalColumn! + 1}`;
    });
  }

  #mapOf(bundle: string): SourceMap | undefined {
    const path = packedMapOf(bundle);
    if (!existsSync(path)) return undefined;
    return entryOf(this.#maps, bundle, () => new SourceMap(JSON.parse(gunzipSync(readFileSync(path)).toString())));
  }
}
