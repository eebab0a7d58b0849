import type { ErrorCode } from '../../kafka-protocol/error-codes.ts';
import { nodeTimers } from '../../node/node-time.ts';
import { sleep } from '../../std/sleep.ts';
import { FETCH_WAIT_MS_MAX } from '../cluster/client-requests.ts';
import type { ControlClient } from '../cluster/control-client.ts';
import type { RequestFaults } from '../cluster/request-faults.ts';
import type { TestBrokers } from '../cluster/test-brokers.ts';
import { separates } from '../machine/memory-peers.ts';
import type { FaultHandle } from '../messages.ts';
import type { Match } from '../testing.d.cts';
import type { Methods } from './inputs.ts';

type FaultMethod =
  'kill' | 'restart' | 'pause' | 'partition' | 'slowDisk' | 'fullDisk' | 'fail' | 'loseAnswer' | 'endFault';

/** The methods that break a cluster and repair it. Each resolves when the brokers have adapted. */
export function faultMethods(
  brokers: TestBrokers,
  control: ControlClient,
  requests: RequestFaults,
): Pick<Methods, FaultMethod> {
  const { cluster, peers } = brokers;
  const ends: (() => void)[] = [];

  function settle(): Promise<void> {
    control.leaveUnreachable();
    return brokers.settle();
  }

  /** `begin` returns the function that ends the fault. */
  async function inject(begin: (hit: () => void) => () => void): Promise<FaultHandle> {
    const hits = new Int32Array(new SharedArrayBuffer(Int32Array.BYTES_PER_ELEMENT));
    const fault = ends.push(begin(() => void Atomics.add(hits, 0, 1))) - 1;
    await settle();
    return { fault, hits };
  }

  async function injectIntoRequests(match: Match, errorCode?: ErrorCode): Promise<FaultHandle> {
    const handle = await inject((hit) => requests.add(match, errorCode, hit));
    // A fetch that was already waiting would deliver the next record.
    if (match.api === 'Fetch') await sleep(nodeTimers, requests.fetchesLeftMs + 2 * FETCH_WAIT_MS_MAX);
    return handle;
  }

  return {
    async kill({ broker }) {
      brokers.host(broker);
      await cluster.killBroker(broker);
      await settle();
    },
    async restart({ broker }) {
      await (brokers.host(broker).gate.isPaused ? cluster.killBroker(broker) : cluster.stopBroker(broker));
      // The start is not awaited, because it may need brokers that the test restarts next.
      if (cluster.broker(broker) === undefined)
        cluster.startBroker(broker).catch((error) => cluster.failures.push(error));
      await settle();
    },
    pause: ({ broker }) =>
      inject((hit) => {
        const { gate } = brokers.host(broker);
        if (cluster.broker(broker) === undefined) throw new Error(`Broker ${broker} is down. Restart it first`);
        return gate.pause(hit);
      }),
    partition: ({ sides }) =>
      inject((hit) => {
        const named = sides.flat();
        for (const broker of named) brokers.host(broker);
        if (new Set(named).size < named.length) throw new Error('Each broker can be on one side only');
        const links = cluster.ids.flatMap((one) =>
          cluster.ids.filter((other) => one < other && separates(sides, one, other)),
        );
        if (links.length === 0)
          throw new Error('These sides separate no brokers. An example is partition([1], [2, 3])');
        for (const _ of links) hit();
        return peers.cut(sides);
      }),
    slowDisk: ({ broker, flush }) => inject((hit) => brokers.host(broker).diskFaults.slowDown(flush, hit)),
    fullDisk: ({ broker }) => inject((hit) => brokers.host(broker).diskFaults.fill(hit)),
    fail: ({ match, error }) => injectIntoRequests(match, error),
    loseAnswer: ({ match }) => injectIntoRequests(match),
    async endFault({ fault }) {
      ends[fault]!();
      await settle();
    },
  };
}
