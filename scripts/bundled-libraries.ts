import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { entryOf } from '../src/std/entry-of.ts';

export interface BundledLibrary {
  /** Its folder in node_modules, as an absolute path. */
  readonly folder: string;
  readonly name: string;
  readonly version: string;
  readonly license?: string;
  readonly author?: string | { readonly name: string };
  /** The absolute paths of its bundled files. */
  readonly files: Set<string>;
  readonly bundles: Set<string>;
}

/** `inputs` has the files of each bundle, relative to `root` and with forward slashes. */
export function bundledLibraries(root: string, inputs: ReadonlyMap<string, readonly string[]>): BundledLibrary[] {
  const libraries = new Map<string, BundledLibrary>();
  for (const [bundle, paths] of inputs) {
    for (const path of paths) {
      const [folder] = /^.*node_modules\/(?:@[^/]+\/)?[^/]+/.exec(path) ?? [];
      if (folder === undefined) continue;
      const library = entryOf(libraries, folder, () => readLibrary(join(root, folder)));
      library.files.add(join(root, path));
      library.bundles.add(bundle);
    }
  }
  return [...libraries.keys()].sort().map((folder) => libraries.get(folder)!);
}

function readLibrary(folder: string): BundledLibrary {
  const { name, version, license, author } = JSON.parse(readFileSync(join(folder, 'package.json'), 'utf8'));
  return { folder, name, version, license, author, files: new Set(), bundles: new Set() };
}
