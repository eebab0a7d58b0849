/** The Mirror page, and the pages of topics and groups that await their promotion. */
import { readFileSync } from 'node:fs';
import type { Page } from 'playwright-core';
import { describe, expect, it, onTestFinished } from 'vitest';
import { MIRROR, mirrorProblem, type TopicReport } from '../../../src/admin-api/mirror.ts';
import { parseEndpoints } from '../../../src/cli/connection-options.ts';
import { commitOffsets } from '../../../src/client/admin/group-positions.ts';
import { runCommand } from '../../../src/client/admin/run-command.ts';
import { setGroupState } from '../../../src/client/mirror/group-offsets.ts';
import { runMirror } from '../../../src/client/mirror/run-mirror.ts';
import { createTopic } from '../../../src/client/topics.ts';
import { MIRROR_CONFIG } from '../../../src/std/mirror-configs.ts';
import { InspectedCluster } from '../../support/inspected-cluster.ts';
import { Side } from '../../support/mirror-pair.ts';
import { lookOver } from './look-over.ts';
import { Stage, screenshot, sees } from './stage.ts';

const LONG_TOPIC = `${'north-coast.warehouse-automation.'.repeat(7)}retry.0`;
const ODD_GROUP = "<b>night's run</b>";

const inNavigation = (page: Page) => page.locator('nav').getByRole('link', { name: 'Mirror' }).count();
const rowOf = (page: Page, name: string) =>
  page.getByRole('row').filter({ has: page.getByTitle(name, { exact: true }) });

function createMirrored({ client }: Stage, topic: string) {
  const configs = [
    { name: MIRROR_CONFIG.topicId, value: 'b6JzkGzCRyCn0Yp0VrbEAw' },
    { name: MIRROR_CONFIG.servers, value: 'kafka-1.invalid:9092,kafka-2.invalid:9092' },
  ];
  return createTopic(client, topic, { partitions: 1, configs });
}

async function commandOf(page: Page, button: string): Promise<string> {
  await page.getByRole('button', { name: button }).click();
  return (await page.locator('dialog .cmd code').innerText()).replaceAll(' \\\n ', '');
}

describe('the mirror on an open cluster', () => {
  const stage = new Stage('offsets.topic.num.partitions=3');

  it('accompanies a move from the first copy to the late records', async () => {
    const page = await stage.open('/');
    await sees(page, 'ready for a first record');
    expect(await inNavigation(page)).toBe(0);
    await page.keyboard.press('Control+k');
    await page.keyboard.type('mirror\n');
    await sees(page, 'Nothing is mirrored');

    const source = new Side(await InspectedCluster.start(1));
    onTestFinished(() => source.cluster.close());
    await source.send('orders', ['a', 'b', 'c']);
    await commitOffsets(source.client(), 'billing', [{ topic: 'orders', partition: 0, offset: 1 }]);
    const [abort, target] = [new AbortController(), stage.client.fork()];
    const ended = runMirror(
      { source: source.client(), target },
      {
        servers: parseEndpoints(source.cluster.bootstrap.join()),
        signal: abort.signal,
        hasTopic: () => true,
        hasGroup: () => true,
        acceptsLoss: () => false,
        onReport() {},
        onTask() {},
      },
    );
    onTestFinished(async () => {
      abort.abort();
      await ended;
      target.close();
    });
    await sees(page, /127\.0\.0\.1:\d+\s+Following\s+0\s+< 1 s.*billing\s+Awaits promotion/s);

    const topic = await stage.open('/topic?name=orders');
    await sees(topic, 'This topic is a mirror');
    expect(await topic.getByRole('button', { name: 'Write a record' }).count()).toBe(0);
    expect(await inNavigation(topic)).toBe(1);
    await lookOver(topic, 'mirror-topic');
    const group = await stage.open('/group?name=billing');
    await sees(group, /Awaits promotion.*wait until it is promoted/s);
    expect(await group.locator('main').innerText()).not.toMatch(/no members|Reset offsets|Delete|resumes/i);
    await lookOver(group, 'mirror-group');

    const run = (command: string) => stage.flotilla(...command.split(' ').slice(1));
    for (const name of ['billing', 'orders']) {
      await run(await commandOf(page, `Promote ${name}`));
      await page.keyboard.press('Escape');
    }
    await sees(page, /Promoted: 1 topic.*billing\s+Promoted/s);
    await sees(topic, 'Write a record');
    await sees(group, /No members.*Reset offsets/s);

    await source.send('orders', ['late', 'later']);
    await sees(page, 'The source of orders has up to 2 late records');
    await lookOver(page, 'mirror-late');
    await run((await page.locator('.cmd code').innerText()).replaceAll(' \\\n ', ''));
    await sees(page, 'Promoted: 1 topic');
  });

  it('shows progress and problems, and nothing as healthy without a report or a controller', async () => {
    const fine = { lag: 0, lagMs: 0, total: 5000, problem: null };
    const stop = mirrorProblem('The source has deleted records that the copy lacks', 'Copy the topic anew', true);
    const reports: TopicReport[] = [
      { ...fine, topic: 'carts' },
      { ...fine, topic: LONG_TOPIC, lag: 6_000_000, lagMs: 7_200_000, total: 8_000_000 },
      { ...fine, topic: 'clicks', lag: null, lagMs: null },
      { ...fine, topic: 'refunds', lag: 70, lagMs: 90_000, problem: stop },
    ];
    for (const { topic } of reports) await createMirrored(stage, topic);
    await commitOffsets(stage.client, ODD_GROUP, [{ topic: 'carts', partition: 0, offset: 0 }]);
    await setGroupState(stage.client, ODD_GROUP, 'following');
    const taken = mirrorProblem('It exists here already', 'Leave it out', true);
    const report = {
      topics: [...reports, { topic: 'stock', lag: null, lagMs: null, total: 0, problem: taken }],
      groups: [{ group: 'mailer', problem: taken }],
    };
    const reporting = setInterval(() => runCommand(stage.client, MIRROR.report, report).catch(() => {}), 1000);
    onTestFinished(() => clearInterval(reporting));

    const page = await stage.open('/mirror', (await stage.startConsole('--read-only')).url);
    await sees(page, /stopped for topic refunds.*Copy the topic anew.*topic stock.*group mailer/s);
    expect(await page.getByRole('progressbar').getAttribute('aria-valuenow')).toBe('25');
    expect(await rowOf(page, LONG_TOPIC).innerText()).toMatch(/25%\s+6 M\s+2 h/);
    expect(await rowOf(page, 'clicks').innerText()).toMatch(/Lag unknown\s+unknown\s+unknown/);
    await lookOver(page, 'mirror-troubled');
    await page.setViewportSize({ width: 390, height: 1500 });
    await screenshot(page, 'mirror-troubled-whole');
    expect(await commandOf(page, `Promote ${ODD_GROUP}`)).toContain(String.raw`--group '<b>night'\''s run</b>'`);
    await lookOver(page, 'mirror-promote');
    await page.keyboard.press('Escape');
    const problems = await stage.open('/problems');
    await sees(problems, /offsets of group mailer\s+Cause\. It exists here already\.\s+If.*View the mirror/s);

    clearInterval(reporting);
    await sees(page, 'No mirror copies 4 topics');
    expect(await rowOf(page, 'carts').innerText()).toMatch(/No report\s+unknown\s+unknown/);
    expect(await rowOf(page, 'orders').innerText()).toMatch(/Promoted.*unknown/s);
    await lookOver(page, 'mirror-silent');

    await stage.cluster('kill', '1', '2');
    await sees(page, 'unknown, because no controller responds');
    await lookOver(page, 'mirror-no-controller');
    await page.goto('/topic?name=carts');
    await sees(page, 'This topic is a mirror');
    expect(await inNavigation(page)).toBe(1);
  });
});

describe('the mirror on a secure cluster', () => {
  const stage = new Stage('--secure', '--nodes', '1');

  it('marks topics and groups for a user who may not see the status', async () => {
    await createMirrored(stage, 'orders');
    await commitOffsets(stage.client, 'billing', [{ topic: 'orders', partition: 0, offset: 0 }]);
    await setGroupState(stage.client, 'billing', 'following');
    await stage.flotilla(...'acls add --user alice --deny --operation all --cluster'.split(' '));
    const { alice } = JSON.parse(readFileSync(`${stage.directory}/secure/passwords.json`, 'utf8'));
    const page = await stage.open('/mirror');
    await page.getByLabel('User').fill('alice');
    await page.getByLabel('Password').pressSequentially(`${alice}\n`);
    await sees(page, 'Shown only to users who may see the cluster');
    await page.route('**/assets/mirror-*', (route) => route.abort());
    await page.reload();
    await sees(page, 'This page could not be loaded');
    await page.goto('/topic?name=orders');
    await sees(page, /This topic is a mirror.*Awaits promotion/s);
    expect(await page.locator('main').innerText()).not.toContain('flotilla produce');
  });
});
