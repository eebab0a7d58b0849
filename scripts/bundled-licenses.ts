import { readdirSync, readFileSync } from 'node:fs';
import { join, sep } from 'node:path';

interface Manifest {
  readonly name: string;
  readonly version: string;
  readonly license?: string;
  readonly author?: string | { readonly name: string };
}

/** A page with the license of each library in the bundles. `inputs` are the bundled files, relative to `root`. */
export function bundledLicenses(root: string, inputs: readonly string[]): string {
  const folders = inputs.flatMap((path) => /^.*node_modules\/(?:@[^/]+\/)?[^/]+/.exec(path) ?? []);
  const files = inputs.map((path) => join(root, path));
  const sections = [...new Set(folders)].sort().map((folder) => sectionOf(join(root, folder), files));
  return ['# Licenses of bundled libraries', ...sections].join('\n\n');
}

function sectionOf(folder: string, bundled: readonly string[]): string {
  const read = (file: string): string => readFileSync(join(folder, file), 'utf8').trim();
  const { name, version, license, author } = JSON.parse(read('package.json')) as Manifest;
  const texts = readdirSync(folder)
    .filter((file) => /^(licen[cs]e|notice|copying)/i.test(file))
    .map(read);
  if (texts.length === 0) {
    if (license === undefined) throw new Error(`${name} cannot be bundled, because it declares no license`);
    const holder = typeof author === 'object' ? author.name : (author ?? `the authors of ${name}`);
    texts.push(`Copyright ${holder}. The package declares the license ${license}, and has no license file.`);
    texts.push(...new Set(bundled.filter((file) => file.startsWith(folder + sep)).flatMap(noticeIn)));
  }
  return [`## ${name} ${version}${license === undefined ? '' : ` (${license})`}`, ...texts].join('\n\n');
}

function noticeIn(file: string): string[] {
  const [comment] = /^\/\/ Copyright.*\n(\/\/.*\n)*/m.exec(readFileSync(file, 'utf8')) ?? [];
  return comment === undefined ? [] : [comment.replace(/^\/\/ ?/gm, '').trim()];
}
