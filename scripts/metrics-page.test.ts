import { readdirSync, readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { RELEASED } from '../test/interfaces/interfaces.ts';
import { ALARMS, METRICS, METRICS_PAGE, metricsPage } from './metrics-page.ts';

const metrics = [...METRICS.values()].flat();
const names = new Set(metrics.map(({ name }) => name));

test('docs/metrics.md is up to date (`npm run generate`)', () => {
  expect(readFileSync(METRICS_PAGE, 'utf8')).toBe(metricsPage());
});

test('alarms and advice name metrics that exist', () => {
  const advice = [
    ...metrics.flatMap(({ name, watch }) => (watch === undefined ? [] : [name, watch])),
    ...ALARMS.map(({ expression }) => expression),
  ];
  const named = advice.flatMap((text) => text.match(/\b(?:flotilla|process|offload|watermark)_\w+/g) ?? []);
  expect(named.length).toBeGreaterThan(40);
  expect(named.filter((name) => !names.has(name))).toEqual([]);
});

const read = (name: string) => readFileSync(new URL(`../${name}`, import.meta.url), 'utf8');

test('rules and dashboards name metrics that exist', () => {
  for (const file of readdirSync(new URL('../monitoring', import.meta.url))) {
    if (file.endsWith('.test.yml')) continue;
    const named = read(`monitoring/${file}`).match(/\b(?:flotilla|process|offload|watermark)_[a-z]\w+/g) ?? [];
    expect(named.length).toBeGreaterThan(10);
    expect(named.map((name) => name.replace(/_bucket$/, '')).filter((name) => !names.has(name))).toEqual([]);
  }
});

test('each alert has its page, and a page names findings that exist', () => {
  const rules = ['flotilla', 'iceberg-export'].map((name) => read(`monitoring/${name}.rules.yml`)).join('\n');
  const alerts = [...rules.matchAll(/alert: (\w+).*?runbook_url: docs\/alerts\/(\w+)\.md/gs)];
  const pages = readdirSync(new URL('../docs/alerts', import.meta.url)).filter((name) => name !== 'README.md');
  expect(alerts.map(([, alert]) => `${alert}.md`).sort()).toEqual(pages.sort());
  for (const [, alert, page] of alerts) expect(page).toBe(alert);
  const codes = new Set(RELEASED['finding codes']);
  const lines = pages.flatMap((page) => {
    expect(read('docs/alerts/README.md')).toContain(`](${page})`);
    return [...read(`docs/alerts/${page}`).matchAll(/\(`([a-z]+(?:-[a-z]+)+)`\)/g)].map(([, code]) => code!);
  });
  const used = [...rules.matchAll(/code=~?"([a-z|-]+)"/g)].flatMap(([, text]) => text!.split('|'));
  expect(lines.length).toBeGreaterThan(10);
  expect([...lines, ...used].filter((code) => !codes.has(code))).toEqual([]);
  expect(used.filter((code) => !lines.includes(code))).toEqual([]);
});
