/** Injects one fault at a time into brokers under load. `flotilla doctor` must name each cause. */
import { appendFileSync, closeSync, openSync, readdirSync, rmSync, symlinkSync, writeSync } from 'node:fs';
import { connect } from 'node:net';
import { join } from 'node:path';
import kafkajs from 'kafkajs';
import { afterAll, afterEach, beforeAll, expect, onTestFinished, test } from 'vitest';
import { STALL_MS } from '../../src/broker/findings/recent-activity.ts';
import { TICK_MS } from '../../src/std/shared-timer.ts';
import { pause } from '../chaos/clients/network.ts';
import type { ChaosCluster } from '../chaos/cluster/chaos-cluster.ts';
import { TOPIC } from '../chaos/workload/workload.ts';
import { flotillaProcess } from '../support/flotilla-process.ts';
import { type LoadedCluster, startLoadedCluster } from './loaded-cluster.ts';

const PATIENTLY = { timeout: 75_000, interval: 1_500 };

let loaded: LoadedCluster;
let cluster: ChaosCluster;

const flotilla = (line: string) => flotillaProcess(cluster, line.split(' '));

/** Expects the doctor's output to match after `harm` but not before. Returns the output. */
async function expectNamed(words: RegExp, harm: () => unknown): Promise<string> {
  let last = { output: '', code: 0 as number | null };
  const doctor = async (): Promise<string> => {
    last = await flotilla('doctor --timeout 3');
    return last.output;
  };
  await expect.poll(doctor, PATIENTLY).not.toMatch(words);
  await harm();
  await expect.poll(doctor, PATIENTLY).toMatch(words);
  expect(last.code).toBe(/^(critical|warning)/m.test(last.output) ? 1 : 0);
  console.log(last.output.split('\n\n').find((finding) => words.test(finding)));
  return last.output;
}

beforeAll(async () => {
  loaded = await startLoadedCluster(3, { 'disk.check.interval.ms': '500', 'max.connections': '200' });
  cluster = loaded.cluster;
  await flotilla('topics create single --partitions 1 --replication-factor 1 --config max.message.bytes=1000');
  await flotilla('topics create strict --partitions 1 --config min.insync.replicas=3');
  await flotilla('partitions move single 0 --to 1');
}, 300_000);
afterEach(() => cluster.heal(), 120_000);
afterAll(() => loaded?.close(), 120_000);

test('a slow network', () =>
  expectNamed(/Replication from broker \d is slow.*\n.*network between them is slow/, () => {
    for (const from of cluster.ids) {
      for (const to of cluster.ids) if (to !== from) cluster.setLink(from, to, { delayMs: 50, jitterMs: 40 });
    }
  }));

test('a network that corrupts data', () =>
  expectNamed(/links of broker 2 to other brokers keep breaking/, () => cluster.setLink(1, 2, { corruptChance: 0.1 })));

test('connections that are reset', () =>
  expectNamed(/links of broker 3 to other brokers keep breaking/, async () => {
    for (let count = 0; count < 10; count++) {
      cluster.resetLink(1, 3);
      await pause(500);
    }
  }));

test('a killed broker', () =>
  expectNamed(/Broker 3 .* is offline\n.*is not running: nothing listens/, () => cluster.kill(3)));

test('a frozen broker', () => expectNamed(/Broker 1 .* is offline\n.*frozen/, () => cluster.pause(1)));

test('a broker that is cut off', async () => {
  const output = await expectNamed(/1 does not hear from 2; 2 does not hear from 1, 3; 3 does not hear from 2/, () => {
    for (const other of [1, 3]) cluster.cut(2, other);
  });
  expect(output).not.toMatch(/is offline$|Start brokers/m);
});

test('a broker that cannot send', () =>
  expectNamed(/1 does not hear from 3; 2 does not hear from 3/, () => {
    for (const other of [1, 2]) cluster.setLink(3, other, { held: true });
  }));

test('one link that is cut', () =>
  expectNamed(/: 1 does not hear from 2; 2 does not hear from 1\n/, () => cluster.cut(1, 2)));

test('a topic whose only replica is offline', () =>
  expectNamed(/without a leader: single-0\n.*\n.*\n.*Start broker 1/, () => cluster.kill(1)));

test('fewer in-sync replicas than min.insync.replicas', () =>
  expectNamed(/rejects writes: strict-0\n.*replicas on broker 2 /, () => cluster.kill(2)));

test('no quorum', () => expectNamed(/has no controller\n.*\n.*\n.*Start brokers 2, 3/, () => cluster.kill(2, 3)));

test('no broker at all', () => expectNamed(/No broker is responding\n.*ECONNREFUSED/, () => cluster.kill(1, 2, 3)));

test('a crash loop', () =>
  expectNamed(/Broker 3 .* keeps restarting/, async () => {
    for (let count = 0; count < 3; count++) {
      await cluster.kill(3);
      await cluster.restart(3);
    }
  }));

test('a process that stalls', () =>
  expectNamed(/Broker 2 keeps stalling/, async () => {
    for (let count = 0; count < 6; count++) {
      cluster.pause(2);
      // A stall is measured from the next tick on.
      await pause(TICK_MS + STALL_MS + 50);
      cluster.resume(2);
      await pause(1000);
    }
  }));

test('a slow disk', () =>
  expectNamed(/disk of broker 3 is slow/, () => cluster.control(3).set('syncDelayUs', 200_000)));

test('a stalled disk', () =>
  expectNamed(/disk of broker 2 has stalled/, () => cluster.control(2).set('syncStalled', 1)));

test('a disk that is nearly full', () =>
  expectNamed(/disk of broker 1 is nearly full/, () => cluster.control(1).set('freeBytes', 2 ** 30)));

test('a full disk', () =>
  expectNamed(new RegExp(`disk of broker 3 is full\n.*\n.*\n.*topics alter ${TOPIC} `), () =>
    cluster.control(3).set('freeBytes', 2 ** 20),
  ));

test('a disk that corrupts data', () =>
  expectNamed(/Broker 2 (found . corrupt range|has corrupt files)/, async () => {
    const segment = (): string | undefined =>
      readdirSync(cluster.dataDirectory(2), { recursive: true, encoding: 'utf8' }).find(
        (path) => path.includes(`/${TOPIC}-`) && path.endsWith('.log'),
      );
    // Records stay in the WAL alone until there are enough of them.
    await expect.poll(segment, PATIENTLY).toBeDefined();
    const file = openSync(join(cluster.dataDirectory(2), segment()!), 'r+');
    writeSync(file, 'damage', 100);
    closeSync(file);
    await cluster.scrub();
  }));

test('a wrong clock', () =>
  expectNamed(/clock of broker 1 is 3\d\d\d s ahead/, () => cluster.control(1).set('clockOffsetNs', 3_600e9)));

test('records that are too large', () =>
  expectNamed(/is rejecting records with MESSAGE_TOO_LARGE/, async () => {
    const brokers = [`127.0.0.1:${cluster.kafkaPort(1)}`];
    const producer = new kafkajs.Kafka({ brokers, logLevel: kafkajs.logLevel.NOTHING }).producer();
    await producer.connect();
    for (let count = 0; count < 5; count++) {
      await expect(producer.send({ topic: 'single', messages: [{ value: Buffer.alloc(5_000) }] })).rejects.toThrow();
    }
    await producer.disconnect();
  }));

test('too many connections', () =>
  expectNamed(/Broker 2 rejected \d+ connection/, async () => {
    const sockets = Array.from({ length: 250 }, () => connect(cluster.kafkaPort(2), '127.0.0.1').on('error', () => {}));
    await Promise.race(sockets.map((socket) => new Promise((resolve) => socket.resume().once('close', resolve))));
    for (const socket of sockets) socket.destroy();
  }));

test('a move to a broker that is offline', () =>
  expectNamed(/cannot move to broker 2: single-0/, async () => {
    await cluster.kill(2);
    const moving = flotilla('partitions move single 0 --to 2');
    onTestFinished(async () => expect((await moving).code).toBe(0), 60_000);
  }));

test('a drain without brokers to take over', async () => {
  await expectNamed(/Broker 3 is being drained, but still has \d+ partitions/, () => flotilla('drain 3 --timeout 3'));
  await flotilla('undrain 3');
});

test('a log that cannot be written', async () => {
  await expectNamed(/Broker 3 cannot write its log/, async () => {
    await cluster.stop(3);
    rmSync(cluster.logFile(3));
    symlinkSync('/dev/full', cluster.logFile(3));
    await cluster.restart(3);
  });
  rmSync(cluster.logFile(3));
  appendFileSync(cluster.logFile(3), '');
});

test('no acknowledged record was lost', () => loaded.expectNoViolations());
