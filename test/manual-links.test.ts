import { existsSync, readdirSync, readFileSync, statSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { expect, test } from 'vitest';

const ROOT = join(import.meta.dirname, '..');

const read = (path: string): string => readFileSync(join(ROOT, path), 'utf8');
const proseOf = (page: string): string => read(page).replace(/^ *```.*?^ *```/gms, '');

function filesUnder(...folders: readonly string[]): string[] {
  return folders
    .flatMap((folder) =>
      readdirSync(join(ROOT, folder), { recursive: true, encoding: 'utf8' }).map((name) => join(folder, name)),
    )
    .filter((path) => statSync(join(ROOT, path)).isFile());
}

/** The anchors that GitHub gives to the page's headings. */
function anchorsOf(page: string): string[] {
  const headings = proseOf(page).match(/(?<=^#+ ).*/gm) ?? [];
  return headings.map((heading) =>
    heading
      .toLowerCase()
      .replace(/[^\p{L}\d _-]/gu, '')
      .replaceAll(' ', '-'),
  );
}

function exists(target: string): boolean {
  const [path, anchor] = target.split('#') as [string, string?];
  return existsSync(join(ROOT, path)) && (anchor === undefined || anchorsOf(path).includes(anchor));
}

test('every relative link in a Markdown file leads to an existing file and heading', () => {
  const files = [
    ...readdirSync(ROOT),
    'examples/lakehouse/README.md',
    ...filesUnder('docs', 'src', 'scripts', 'test', 'deploy', 'monitoring'),
  ];
  const links = files
    .filter((path) => path.endsWith('.md'))
    .flatMap((page) => (proseOf(page).match(/(?<=\]\()(?![a-z]+:)[^)\s]+/g) ?? []).map((link) => ({ page, link })));
  expect(links).not.toEqual([]);
  const broken = links.filter(
    ({ page, link }) => !exists(link.startsWith('#') ? page + link : join(dirname(page), link)),
  );
  expect(broken.map(({ page, link }) => `${page}: ${link}`)).toEqual([]);
});

test('every page that the code, the deployment files or the alerts name exists', () => {
  const broken = filesUnder('src', 'scripts', 'deploy', 'monitoring').flatMap((file) => {
    const pages = read(file).match(/\bdocs\/[\w/-]+\.md(#[\w-]+)?/g) ?? [];
    return pages.filter((page) => !exists(page)).map((page) => `${file}: ${page}`);
  });
  expect(broken).toEqual([]);
});
