import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { BundledLibrary } from './bundled-libraries.ts';

/** A page with the license of each library. */
export function bundledLicenses(libraries: readonly BundledLibrary[]): string {
  return ['# Licenses of bundled libraries', ...libraries.map(sectionOf)].join('\n\n');
}

function sectionOf({ folder, name, version, license, author, files }: BundledLibrary): string {
  const read = (file: string): string => readFileSync(join(folder, file), 'utf8').trim();
  const texts = readdirSync(folder)
    .filter((file) => /^(licen[cs]e|notice|copying)/i.test(file))
    .map(read);
  if (texts.length === 0) {
    if (license === undefined) throw new Error(`${name} cannot be bundled, because it declares no license`);
    const holder = typeof author === 'object' ? author.name : (author ?? `the authors of ${name}`);
    texts.push(`Copyright ${holder}. The package declares the license ${license}, and has no license file.`);
    texts.push(...new Set([...files].flatMap(noticeIn)));
  }
  return [`## ${name} ${version}${license === undefined ? '' : ` (${license})`}`, ...texts].join('\n\n');
}

function noticeIn(file: string): string[] {
  const [comment] = /^\/\/ Copyright.*\n(\/\/.*\n)*/m.exec(readFileSync(file, 'utf8')) ?? [];
  return comment === undefined ? [] : [comment.replace(/^\/\/ ?/gm, '').trim()];
}
