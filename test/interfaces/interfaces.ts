/** The interfaces, as lists of names. released.json has the public ones that must stay. */

import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Command } from 'commander';
import { LIMITS } from '../../scripts/limits-page.ts';
import { METRICS } from '../../scripts/metrics-page.ts';
import { BACKUP } from '../../src/admin-api/backup.ts';
import type { AdminCommand } from '../../src/admin-api/command.ts';
import { DOCTOR } from '../../src/admin-api/doctor.ts';
import { LAKE } from '../../src/admin-api/lake.ts';
import { PLACEMENT } from '../../src/admin-api/placement.ts';
import { RECOVERY } from '../../src/admin-api/recovery.ts';
import { RESTORE } from '../../src/admin-api/restore.ts';
import { parseCommandLine, USAGE } from '../../src/bin/command-line.ts';
import { createClusterSh } from '../../src/bin/local.ts';
import { BROKER_PROPERTIES } from '../../src/broker/config/broker-properties.ts';
import { TOPIC_CONFIGS } from '../../src/broker/config/topic-config.ts';
import { createProgram } from '../../src/cli/program.ts';
import { recordToJson } from '../../src/client/consumer/record-to-json.ts';
import { commandsOf, wordsOf } from './command-line.ts';
import { JsonKeys } from './json-keys.ts';
import { RELEASED_TYPES } from './released-types.ts';
import { matchesIn, valuesOfField } from './source-files.ts';

const ADMIN_APIS: Record<string, Record<string, AdminCommand>> = {
  backup: BACKUP,
  restore: RESTORE,
  lake: LAKE,
  doctor: DOCTOR,
  placement: PLACEMENT,
  recovery: RECOVERY,
};
const FINDINGS = ['src/broker/findings', 'src/modules', 'src/client', 'src/console/watch'];

export type Interfaces = Readonly<Record<string, readonly string[]>>;

export const RELEASED_FILE = new URL('released.json', import.meta.url);
export const RELEASED = JSON.parse(readFileSync(RELEASED_FILE, 'utf8')) as Interfaces;
/** Only a running broker shows which metric has which label: test/compat/metrics.test.ts checks this list. */
export const METRIC_LABELS = 'labels of metrics';
const PEER_SERVICES = 'services between brokers';

export function messagesFile(version: string): string {
  return join(RELEASED_TYPES, version, 'messages.json');
}

/** `messages` go between brokers, and from our tools to them. They need to suit only the latest release. */
export async function listInterfaces(): Promise<{ names: Interfaces; messages: Interfaces }> {
  const manifest = JSON.parse(readFileSync(new URL('../../package.json', import.meta.url), 'utf8')) as Record<
    'bin' | 'scripts' | 'exports',
    Record<string, unknown>
  >;
  const json = new JsonKeys();
  const keysOfLocal = (words: readonly string[]): string[] => json.ofFile(`src/local/${words.at(-1)}.ts`);
  try {
    const names: Interfaces = {
      'broker properties': Object.keys(BROKER_PROPERTIES),
      'topic configs': Object.keys(TOPIC_CONFIGS),
      programs: Object.keys(manifest.bin),
      'npm run': Object.keys(manifest.scripts),
      exports: Object.keys(manifest.exports).filter((path) => manifest.exports[path] !== null),
      'flotilla/testing': matchesIn(
        ['src/testing/testing.d.cts'],
        /^(?:export (?:declare )?\w+ | {2}(?:readonly )?)(\w+)\b(?! \|)/gm,
      ),
      'flotilla/kafkajs': matchesIn(['src/kafkajs/kafkajs.d.cts'], /^(?:export (?:declare )?\w+| +readonly) (\w+)/gm),
      'flotilla/queue': matchesIn(['src/queue/queue.d.cts'], /^(?:export (?:declare )?\w+ | {2}(?:readonly )?)(\w+)/gm),
      'environment variables': matchesIn(['src', 'cluster.sh'], /\b(FLOTILLA_[A-Z_]+)/g),
      metrics: [...METRICS.values()].flat().map(({ name, type }) => `${name} ${type}`),
      'names of labels': matchesIn(['src/broker/metrics', 'src/modules'], /labels: \{ ([^}]+) \}/g).flatMap((fields) =>
        fields.split(', ').flatMap((field) => /^\w+/.exec(field) ?? []),
      ),
      'HTTP routes': matchesIn(['src/broker/http/admin-http.ts'], /case '(\/[^']*)'/g),
      'fields of /status': json.ofResults('src/broker/http/admin-http.ts'),
      'pages of the console': matchesIn(['src/console/web/pages/pages.ts'], /^ {2}(\w+): \{ title/gm),
      'finding codes': [...valuesOfField(FINDINGS, 'code'), ...LIMITS.map(({ code }) => code)],
      limits: LIMITS.map(({ name }) => name),
      'log events': valuesOfField(['src'], 'event'),
      'flotilla-broker': (USAGE.match(/--[a-z-]+/g) ?? []).filter(
        (flag) => parseCommandLine([flag, 'FILE']).kind !== 'refused',
      ),
      ...commandLists(
        'flotilla',
        createProgram(() => {}),
        (words) => {
          if (words[0] === 'local') return keysOfLocal(words);
          return words[0] === 'consume' ? keysOfRecords() : json.ofCommand('src/cli', words);
        },
      ),
      ...commandLists('./cluster.sh', createClusterSh(), keysOfLocal),
    };
    const messages: Record<string, readonly string[]> = {};
    for (const [api, commands] of Object.entries(ADMIN_APIS)) {
      messages[`${api} requests`] = Object.values(commands).flatMap(({ name, needs, options }) => [
        `${name} needs ${needs}`,
        ...Object.keys(options).map((option) => `${name} ${option}`),
      ]);
      messages[`results of ${api} requests`] = json.ofResults(`src/admin-api/${api}.ts`);
    }
    const services = json.ofPeerServices();
    messages[PEER_SERVICES] = [...services.keys()];
    messages[`JSON of ${PEER_SERVICES}`] = [...services].flatMap(([name, keys]) =>
      leavesOf(keys).map((key) => `${name} ${key}`),
    );
    return { names, messages };
  } finally {
    json.close();
  }
}

/** Omits each path that a longer one contains. */
function leavesOf(paths: readonly string[]): string[] {
  return paths.filter((path) => !paths.some((other) => other.startsWith(path) && /^\W/.test(other.slice(path.length))));
}

function commandLists(name: string, program: Command, keysOf: (words: readonly string[]) => string[]): Interfaces {
  const commands = commandsOf(program);
  const lists = { [name]: [...wordsOf(program), ...commands.map(({ words }) => words.join(' '))] };
  for (const { words, command } of commands) {
    const [typed, taken] = [[name, ...words].join(' '), wordsOf(command)];
    lists[typed] = taken;
    if (!taken.includes('--json')) continue;
    const keys = keysOf(words);
    if (keys.length === 0) throw new Error(`The keys of "${typed} --json" are not known: give what it prints a type`);
    lists[`${typed} --json`] = keys;
  }
  return lists;
}

/** `consume` writes its JSON by hand. */
function keysOfRecords(): string[] {
  return [Buffer.from('text'), Buffer.of(0xff)].flatMap((bytes) => {
    const record = { offset: 0, timestamp: 0, key: bytes, value: bytes, headers: [{ key: 'name', value: bytes }] };
    const line = JSON.parse(recordToJson({ topic: 'topic', partition: 0 }, record)) as { headers: [object] };
    return [...Object.keys(line), ...Object.keys(line.headers[0]).map((key) => `headers[].${key}`)];
  });
}

/** "list: name" for each name that `some` has and `other` lacks. */
export function namesMissingIn(other: Interfaces, some: Interfaces): string[] {
  return Object.entries(some).flatMap(([list, names]) =>
    [...new Set(names)].filter((name) => !other[list]?.includes(name)).map((name) => `${list}: ${name}`),
  );
}

/** "metric label" for each label in what a broker serves at /metrics. */
export function labelsOfMetrics(text: string): string[] {
  const metrics = new Set([...text.matchAll(/^# TYPE (\S+)/gm)].map(([, name]) => name!));
  const labels = [...text.matchAll(/^(\w+)\{(.*)\} /gm)].flatMap(([, sample, pairs]) => {
    const name = metrics.has(sample!) ? sample! : sample!.replace(/_(bucket|sum|count)$/, '');
    return [...pairs!.matchAll(/(\w+)="(?:[^"\\]|\\.)*"/g)].map(([, label]) => `${name} ${label}`);
  });
  return [...new Set(labels)].sort();
}
