import { describe, expect, it, vi } from 'vitest';
import { smallCluster } from '../../../../test/simulation/small-cluster.ts';
import { CHANNEL } from '../../transport.ts';
import { isPart } from './message-parts.ts';

/** The usual part has a sixteenth of this. */
const MESSAGE_BYTES_MAX = 2 ** 20;

async function startChannel() {
  const sizes = { messageBytesMax: MESSAGE_BYTES_MAX };
  const { brokers, time, network } = await smallCluster(1, 1, {}, undefined, undefined, sizes);
  const [from, to] = brokers;
  const received: Uint8Array[] = [];
  const sent = { parts: 0 };
  to!.driver!.forwarding.listen({ message: (_, bytes) => received.push(bytes), linkChanged() {} });
  network.onSend = (_from, _to, _channel, bytes) => {
    if (isPart(bytes)) sent.parts++;
  };
  const send = (sizeBytes: number) => {
    const page = Buffer.alloc(sizeBytes, 1);
    const release = vi.fn(() => page.fill(0));
    expect(from!.driver!.forwarding.send(to!.brokerId, [page], { release })).toBe(true);
    return release;
  };
  return { time, network, received, sent, send };
}

describe('the forward channel', () => {
  it('releases the pages of each message once, after its last part is sent', async () => {
    const { time, network, received, sent, send } = await startChannel();
    network.isFull = (_from, _to, channel) => channel === CHANNEL.forward && sent.parts > 0;
    const releases = [10_000, 10_000, 400_000, 10_000].map(send);
    await time.runFor(100);
    expect(releases.map(({ mock }) => mock.calls.length)).toEqual([1, 1, 0, 0]);
    network.isFull = () => false;
    await time.runUntilTrue(() => received.length === 4, 5_000);
    expect(releases.map(({ mock }) => mock.calls.length)).toEqual([1, 1, 1, 1]);
    expect(Buffer.concat(received).equals(Buffer.alloc(430_000, 1))).toBe(true);
  });

  it('sends a large message whole once the link has proved to be fast, up to half the limit of the transport', async () => {
    const { time, received, sent, send } = await startChannel();
    const wasCut = [];
    for (const sizeBytes of [400_000, 400_000, 2_000_000, 600_000]) {
      sent.parts = 0;
      send(sizeBytes);
      await time.runFor(1_000);
      wasCut.push(sent.parts > 0);
    }
    expect(received).toHaveLength(4);
    expect(wasCut).toEqual([true, false, true, true]);
  });
});
