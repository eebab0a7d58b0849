/** `npm run generate` writes the table in docs/limits.md from the limits that `…-limits.ts` files export. */
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import type { Limit } from '../src/broker/limits/limit.ts';

export const LIMITS_PAGE = fileURLToPath(new URL('../docs/limits.md', import.meta.url));

const SOURCES = new URL('../src/', import.meta.url);
const HEADER = '| Limit | Counts | Maximum | At the limit | Finding |\n|---|---|---|---|---|\n';

export const LIMITS: readonly Limit[] = await listLimits();

async function listLimits(): Promise<Limit[]> {
  const exported: unknown[] = [];
  for (const file of readdirSync(SOURCES, { recursive: true, encoding: 'utf8' })) {
    if (file.endsWith('-limits.ts')) exported.push(...Object.values(await import(new URL(file, SOURCES).href)));
  }
  return exported.filter(isLimit).sort((some, other) => (some.name < other.name ? -1 : 1));
}

function isLimit(value: unknown): value is Limit {
  return typeof value === 'object' && value !== null && 'setBy' in value;
}

function row({ name, unit, per, setBy, consequence, code, severity }: Limit): string {
  const maximum = typeof setBy === 'string' ? `\`${setBy}\`` : setBy.toLocaleString('en-US');
  const finding = severity === 'notice' ? `\`${code}\`, a notice` : `\`${code}\``;
  return `| \`${name}\` | ${unit} per ${per} | ${maximum} | ${consequence} | ${finding} |\n`;
}

/** The page with a current table, which is its last part. */
export function limitsPage(): string {
  const [text] = readFileSync(LIMITS_PAGE, 'utf8').split(HEADER);
  return `${text}${HEADER}${LIMITS.map(row).join('')}`;
}

if (process.argv[1] === fileURLToPath(import.meta.url)) writeFileSync(LIMITS_PAGE, limitsPage());
