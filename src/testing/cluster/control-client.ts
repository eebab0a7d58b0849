import { TOOL_CLIENT_ID } from '../../admin-api/tool-client-id.ts';
import type { Endpoint } from '../../client/kafka-client.ts';
import { KafkaClient } from '../../client/kafka-client.ts';
import { connectSocket } from '../../node/net/node-network.ts';
import { nodeClock, nodeTimers } from '../../node/node-time.ts';
import type { Socket } from '../../std/network.ts';
import { LOOPBACK } from '../machine/reserve-port.ts';
import type { TestBrokers } from './test-brokers.ts';
import { CONTROL_LISTENER } from './test-properties.ts';
import { WAIT_MS } from './wait-until.ts';

/** The cluster's own client. It knows which brokers are paused or cut off, and so never waits for one of them. */
export class ControlClient {
  readonly endpoints: readonly Endpoint[];
  readonly client: KafkaClient;
  readonly #brokers: TestBrokers;
  /** The port of each connection. A closed one is forgotten once it is garbage. */
  readonly #sockets = new Map<WeakRef<Socket>, number>();

  constructor(brokers: TestBrokers) {
    const { cluster } = brokers;
    this.#brokers = brokers;
    this.endpoints = cluster.ids.map((id) => ({ host: LOOPBACK, port: cluster.port(id, CONTROL_LISTENER) }));
    this.client = new KafkaClient({
      bootstrap: this.endpoints,
      connect: (endpoint, timeoutMs) => this.#connect(endpoint, timeoutMs),
      timers: nodeTimers,
      clock: nodeClock,
      clientId: TOOL_CLIENT_ID,
      timeoutMs: WAIT_MS,
    });
  }

  /** Call when a broker was paused or cut off. */
  leaveUnreachable(): void {
    const reachable = this.#reachablePorts();
    for (const [reference, port] of this.#sockets) {
      const socket = reference.deref();
      if (socket === undefined) this.#sockets.delete(reference);
      else if (!reachable.includes(port)) socket.destroy();
    }
  }

  async #connect(endpoint: Endpoint, timeoutMs: number): Promise<Socket> {
    if (!this.#reachablePorts().includes(endpoint.port)) throw new Error('the broker is down, paused or cut off');
    const socket = await connectSocket(endpoint, timeoutMs);
    this.#sockets.set(new WeakRef(socket), endpoint.port);
    this.leaveUnreachable();
    return socket;
  }

  #reachablePorts(): number[] {
    return this.#brokers.mainSide().map(({ id }) => this.#brokers.cluster.port(id, CONTROL_LISTENER));
  }
}
