import { expect, it } from 'vitest';
import { SeededRandom } from '../../../src/std/seeded-random.ts';
import { SimulatedTime } from '../simulated-clock.ts';
import { SimulatedClientNetwork } from './simulated-client-network.ts';

const BROKER = 1;
const PORT = 9092;
const SENT_BYTES = 1_000_000;

it('a resumed broker can stop reading at any chunk that arrived during its pause', async () => {
  const time = new SimulatedTime();
  const network = new SimulatedClientNetwork(time, new SeededRandom(1), () => 1);
  const machine = time.machine();
  let readBytes = 0;
  let readOn = (): void => undefined;
  await network.process(BROKER, machine).listen({ host: '', port: PORT }, (socket) => {
    readOn = () => socket.resume();
    socket.handlers = {
      data(bytes) {
        readBytes += bytes.length;
        socket.pause();
      },
      closed() {},
    };
  });
  const connecting = network.connect(PORT);
  await time.runFor(10);
  const client = await connecting;
  machine.pause();
  client.write([Buffer.alloc(SENT_BYTES)], () => undefined);
  await time.runFor(100);
  expect(readBytes).toBe(0);
  machine.resume();
  await time.runFor(100);
  expect(readBytes).toBeGreaterThan(0);
  expect(readBytes).toBeLessThanOrEqual(64 * 1024);
  while (readBytes < SENT_BYTES) {
    const before = readBytes;
    readOn();
    await time.runFor(10);
    expect(readBytes).toBeGreaterThan(before);
  }
});
