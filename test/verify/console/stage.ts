/** Test fixture: a cluster.sh cluster, its console, and Chromium. */
import { type ChildProcess, execFile, execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { type Browser, chromium, type Page } from 'playwright-core';
import { afterAll, afterEach, beforeAll, expect } from 'vitest';
import { createClient, parseEndpoints } from '../../../src/cli/connection-options.ts';
import type { KafkaClient } from '../../../src/client/kafka-client.ts';
import { findFreePort } from '../../../src/local/free-port.ts';
import { builtFile, ROOT } from '../../support/build.ts';
import { ScriptCluster } from '../../support/script-cluster.ts';

const FLOTILLA = builtFile('flotilla.cjs');

export class Stage {
  /** The console that cluster.sh started. */
  url = '';
  bootstrap = '';
  directory = '';
  /** Authenticated as admin on a secure cluster. */
  client!: KafkaClient;
  #brokers!: ScriptCluster;
  #browser: Browser | undefined;
  readonly #consoles: ChildProcess[] = [];
  readonly #mishaps: string[] = [];

  /** Shared by a file or `describe`. A test fails on any page error, or on a request to another origin. */
  constructor(...startArguments: string[]) {
    beforeAll(() => this.#start(startArguments));
    afterEach(async () => {
      for (const context of this.#browser?.contexts() ?? []) await context.close();
      expect(this.#mishaps.splice(0)).toEqual([]);
    });
    afterAll(() => this.#stop());
  }

  cluster(...words: string[]): Promise<string> {
    return this.#brokers.command(...words);
  }

  async flotilla(...words: string[]): Promise<string> {
    return (await promisify(execFile)(FLOTILLA, words, { env: this.#brokers.environment })).stdout;
  }

  /** Starts an additional console with `flotilla console`. */
  async startConsole(...flags: string[]): Promise<{ url: string; child: ChildProcess }> {
    const child = spawn(FLOTILLA, ['console', '--port', '0', ...flags], {
      env: this.#brokers.environment,
      stdio: ['ignore', 'pipe', 'inherit'],
    });
    this.#consoles.push(child);
    return { url: /http\S+/.exec(`${await once(child.stdout, 'data')}`)![0], child };
  }

  /** Opens a new window, without cookies or cache. */
  async open(href: string, url = this.url): Promise<Page> {
    const page = await (
      await this.#browser!.newContext({ viewport: { width: 1440, height: 900 }, baseURL: url })
    ).newPage();
    page.setDefaultTimeout(45_000);
    page.on('pageerror', (error) => this.#mishaps.push(`${page.url()}: ${error.stack}`));
    page.on('console', (line) => /Content.Security.Policy/.test(line.text()) && this.#mishaps.push(line.text()));
    page.on('request', (request) => new URL(request.url()).origin !== url && this.#mishaps.push(request.url()));
    await page.goto(href);
    return page;
  }

  async #start(startArguments: readonly string[]): Promise<void> {
    this.directory = mkdtempSync(join(tmpdir(), 'flotilla-console-'));
    const port = Number(process.env.FLOTILLA_PORT ?? (await findFreePort(4)));
    const commandConfig = startArguments.includes('--secure')
      ? join(this.directory, 'secure', 'admin.properties')
      : undefined;
    this.bootstrap = `127.0.0.1:${port}`;
    const variables = { FLOTILLA_BOOTSTRAP_SERVER: this.bootstrap, FLOTILLA_COMMAND_CONFIG: commandConfig };
    this.#brokers = new ScriptCluster({ directory: this.directory, port, variables });
    this.url = /console +(http\S+)/.exec(await this.cluster('start', ...startArguments))![1]!;
    this.client = createClient({ bootstrapServer: parseEndpoints(this.bootstrap), timeout: 60, commandConfig });
    this.#browser = await chromium.launch({
      // Without a GPU, emulating one costs more than rendering the pages.
      args: ['--disable-gpu'],
      executablePath: `${execFileSync('sh', ['-c', 'command -v chromium'])}`.trim(),
    });
  }

  async #stop(): Promise<void> {
    for (const child of this.#consoles) child.kill();
    this.client?.close();
    await this.#browser?.close();
    await this.#brokers.close();
  }
}

/** Waits until the page shows the text. */
export async function sees(page: Page, text: string | RegExp): Promise<void> {
  await expect.poll(() => page.locator('body').innerText(), { timeout: 45_000, interval: 200 }).toMatch(text);
}

export async function screenshot(page: Page, name: string): Promise<void> {
  await page.screenshot({ path: join(ROOT, 'dist/screenshots', `${name}.png`), caret: 'initial' });
}

/** Presses Tab until the control with this text has the focus. */
export async function tabTo(page: Page, text: string): Promise<void> {
  await sees(page, text);
  for (let presses = 0; presses < 100; presses++) {
    if (await page.evaluate((wanted) => document.activeElement?.textContent === wanted, text)) return;
    await page.keyboard.press('Tab');
  }
  throw new Error(`Tab does not reach "${text}"`);
}
