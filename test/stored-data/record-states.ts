/**
 * `npx tsx test/stored-data/record-states.ts CHECKOUT FILE...` adds to replayed-states.json what the source in CHECKOUT
 * makes of these packed data directories. CHECKOUT is a release, and its own replayed-states.ts is overwritten.
 */
import { copyFileSync, readFileSync, writeFileSync } from 'node:fs';
import { basename, resolve } from 'node:path';
import type { replayedStates } from './replayed-states.ts';

const RECORDED = new URL('replayed-states.json', import.meta.url);
const [checkout, ...files] = process.argv.slice(2);
if (checkout === undefined || files.length === 0) throw new Error('Usage: record-states.ts CHECKOUT FILE...');

const replayer = resolve(checkout, 'test/stored-data/replayed-states.ts');
copyFileSync(new URL('replayed-states.ts', import.meta.url), replayer);
const release: { replayedStates: typeof replayedStates } = await import(replayer);
const recorded: Record<string, Record<string, string>> = JSON.parse(readFileSync(RECORDED, 'utf8'));
for (const file of files) recorded[basename(file)] = await release.replayedStates(readFileSync(file));
writeFileSync(RECORDED, `${JSON.stringify(recorded, null, 2)}\n`);
