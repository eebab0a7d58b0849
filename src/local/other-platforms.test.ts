/** The branches for Windows and macOS, with the platform and its system calls injected. */
import { spawn, spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync, utimesSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { quotePath } from '../node/run-shell.ts';
import { pause } from './lifecycle.ts';
import { portablePath } from './portable-path.ts';
import { findProcess, inspectProcess } from './process-identity.ts';

it('Windows takes a pid for ours only while the presence file is locked', () => {
  const open = (): never => {
    throw Object.assign(new Error('locked'), { code: 'EBUSY' });
  };
  expect(inspectProcess(7, 'a.pid', { platform: 'win32', open })).toEqual({ identity: '7', stopped: false });
  expect(inspectProcess(process.pid, 'a.pid', { platform: 'win32' })).toBeUndefined();
});

it('macOS identifies a process by the start time that ps shows', ({ skip }) => {
  skip(spawnSync('ps').error !== undefined, 'It needs ps');
  const inspect = (pid: number) => inspectProcess(pid, 'a.pid', { platform: 'darwin' });
  expect(inspect(process.pid)?.identity).toMatch(new RegExp(`^${process.pid} .*\\d\\d:\\d\\d`));
  expect(inspect(spawnSync('ps').pid)).toBeUndefined();
});

it('macOS finds a process that was recorded in another time zone or language, but none that reuses its pid', ({
  skip,
}) => {
  skip(spawnSync('ps').error !== undefined, 'It needs ps');
  const directory = mkdtempSync(join(tmpdir(), 'flotilla-test-'));
  const child = spawn('cat');
  onTestFinished(() => {
    child.kill();
    rmSync(directory, { recursive: true });
  });
  const env = { ...process.env, TZ: 'NPT-5:45', LC_ALL: 'C' };
  const start = spawnSync('ps', ['-o', 'lstart=', '-p', `${child.pid}`], { env, encoding: 'utf8' }).stdout.trim();
  const pidFile = join(directory, 'a.pid');
  writeFileSync(pidFile, '');
  const find = (text: string) => findProcess(`${child.pid} ${text}`, pidFile, 'darwin')?.pid;
  expect([find(start), find(start.replace(/^\w+ \w+/, 'Mi Dez'))]).toEqual([child.pid, child.pid]);
  expect(find(start.replace(/\d+/g, '99'))).toBeUndefined();
  utimesSync(pidFile, 0, new Date(Date.now() - 120_000));
  expect(find(start)).toBeUndefined();
});

it('Windows offers kill in place of pause', () => {
  expect(() => pause([1, 2], 'win32')).toThrow('flotilla local kill 1 2');
});

it('a Windows path is written so that properties files and cmd.exe read it', () => {
  expect(portablePath('C:\\temp\\new', '\\')).toBe('C:/temp/new');
  expect(portablePath('/a\\b', '/')).toBe('/a\\b');
  expect(quotePath('C:\\Program Files', 'win32')).toBe('"C:\\Program Files"');
  expect(quotePath("/it's", 'linux')).toBe("'/it'\\''s'");
});
