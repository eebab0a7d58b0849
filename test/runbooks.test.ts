/** Keeps the operating pages and `npm run verify -- runbooks deployment`, which runs their commands, in step. */
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { ROOT } from './support/build.ts';
import { commandsAt, sectionsOf } from './support/manual.ts';

const PAGES = ['deployment', 'hosts', 'brokers', 'recovery', 'backup', 'upgrades', 'tiered-storage', 'security'];

/** The beginning of `SECTION COMMAND`, and why those checks do not run it. */
const EXEMPT: Readonly<Record<string, string>> = {
  'deployment.md#install npm run package': '`verify -- package` packs and installs, into a prefix of its own',
  'deployment.md#with-systemd useradd': 'It would add a user to the machine that runs the checks',
  'deployment.md#stack-traces journalctl': "It needs systemd's journal. The package's tests resolve real traces",
  'deployment.md#in-kubernetes podman': 'It needs a registry. `verify -- image` builds the image',
  'upgrades.md#restart-the-brokers npm install': '`verify -- package` installs, into a prefix of its own',
};

/** Throws if a check names a command that the manual no longer has. */
function commandsOfChecks(): string[] {
  const folder = join(ROOT, 'test/verify');
  return readdirSync(folder, { recursive: true, encoding: 'utf8' })
    .filter((name) => name.endsWith('.ts'))
    .flatMap((name) => readFileSync(join(folder, name), 'utf8').match(/\bmanual\((\s*'[^']*',?)+\s*\)/g) ?? [])
    .flatMap((call) => {
      const [link, ...words] = [...call.matchAll(/'([^']*)'/g)].map(([, word]) => word!);
      return commandsAt(link!, words).map((command) => `${link} ${command}`);
    });
}

test('a check runs every command in the code blocks of the operating pages', () => {
  const run = new Set(commandsOfChecks());
  const left = PAGES.flatMap((page) => [...sectionsOf(`${page}.md`)])
    .flatMap(([link, { commands }]) => commands.map((command) => `${link} ${command}`))
    .filter((command) => !run.has(command) && !Object.keys(EXEMPT).some((start) => command.startsWith(start)));
  expect(left).toEqual([]);
});

test('commands are found in every kind of block, also within a list', () => {
  const page =
    "## It's one\n~console\n$ a \\\n b\nshown\n~\n1. `c`\n   ~text\n   flotilla d\n   shown\n   ~\n~\n# e\nf\n~\n";
  expect([...sectionsOf('page.md', page.replaceAll('~', '```'))]).toEqual([
    ['page.md#its-one', { commands: ['a \\\n b', 'flotilla d', '# e\nf'], spans: ['c'], properties: [] }],
  ]);
});
