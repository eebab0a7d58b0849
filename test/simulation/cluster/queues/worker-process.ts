/** The production worker in a process of its own, which can block, die, or lose its network. */
import { SharedConnections } from '../../../../src/queue/connections/shared-connections.ts';
import type { Job, Worker, WorkerOptions } from '../../../../src/queue/queue.d.cts';
import { QueueWorker, type WorkerMachine } from '../../../../src/queue/queue-worker.ts';
import type { Socket } from '../../../../src/std/network.ts';
import { sleep } from '../../../../src/std/sleep.ts';
import type { SimulatedMachineTime } from '../../simulated-clock.ts';
import type { VirtualClientOptions } from '../virtual-client.ts';
import { QUEUE_GROUP } from './queue-plan.ts';

export type ProcessHandler = (job: Job, process: WorkerProcess) => unknown;
export type ProcessOptions = Omit<WorkerOptions, 'brokers' | 'group' | 'onError'>;

export class WorkerProcess {
  /** Undefined until it has started. */
  worker: Worker | undefined;
  /** What the worker has reported, apart from failed attempts. */
  readonly problems: string[] = [];
  requests = 0;
  /** How long the input takes after it has passed the wire. It may only rise, or the input would be reordered. */
  inputDelayMs = 0;
  readonly #client: VirtualClientOptions;
  readonly #eventLoop: SimulatedMachineTime;
  /** While it is paused, nothing passes in either direction, not even the end of a connection. */
  readonly #wire: SimulatedMachineTime;
  readonly #sockets = new Set<Socket>();
  readonly #silenced = new Set<Socket>();
  readonly #shared: SharedConnections;

  constructor(client: VirtualClientOptions) {
    this.#client = client;
    this.#eventLoop = client.time.machine();
    this.#wire = client.time.machine();
    this.#shared = new SharedConnections({ clock: this.#eventLoop, timers: this.#eventLoop });
  }

  get state(): SimulatedMachineTime['state'] {
    return this.#eventLoop.state;
  }

  get connectionCount(): number {
    return this.#sockets.size;
  }

  get brokers(): string[] {
    return this.#client.bootstrap.map((port, at) => `broker-${at + 1}:${port}`);
  }

  newMachine(): WorkerMachine {
    return {
      clock: this.#eventLoop,
      timers: this.#eventLoop,
      random: this.#client.random.fork(),
      shared: this.#shared,
      connect: ({ port }, timeoutMs) => this.#connect(port, timeoutMs),
    };
  }

  get sasl(): WorkerOptions['sasl'] {
    const { login } = this.#client.network;
    return (
      login && {
        mechanism: login.mechanism as 'plain',
        username: login.user,
        password: login.password.reveal(),
      }
    );
  }

  async start(options: ProcessOptions, handler: ProcessHandler): Promise<this> {
    const onError = ({ message }: Error, job?: Job): unknown => job ?? this.problems.push(message);
    this.worker = await QueueWorker.start(
      { brokers: this.brokers, group: QUEUE_GROUP, sasl: this.sasl, onError, ...options },
      (job) => handler(job, this),
      this.newMachine(),
    );
    return this;
  }

  sleep(ms: number): Promise<void> {
    return sleep(this.#eventLoop, ms);
  }

  /** Nothing else runs in the process meanwhile. As in Node, the due timers then fire before any input is read. */
  async block(ms: number): Promise<void> {
    this.#eventLoop.pause();
    await sleep(this.#client.time, ms);
    this.#eventLoop.resume();
  }

  async stall(ms: number): Promise<void> {
    this.#wire.pause();
    await sleep(this.#client.time, ms);
    this.#wire.resume();
  }

  resetConnections(): void {
    for (const socket of this.#sockets) this.#wire.deliver(() => socket.destroy());
  }

  /** As after a change of address, the open connections swallow their requests, and new ones work. */
  silenceConnections(): void {
    for (const socket of this.#sockets) this.#silenced.add(socket);
  }

  /** Never resolves, so that a handler can end with it. */
  crash(): Promise<never> {
    this.#eventLoop.kill();
    this.resetConnections();
    return new Promise(() => undefined);
  }

  #connect(port: number, timeoutMs: number): Promise<Socket> {
    return new Promise((resolve, reject) => {
      let isLate = false;
      const timer = this.#eventLoop.after(timeoutMs, () => {
        isLate = true;
        reject(new Error('Connecting timed out'));
      });
      const accept = (socket: Socket): void => {
        timer.cancel();
        if (isLate || this.state === 'killed') return socket.destroy();
        const wrapped = this.#wrap(socket);
        this.#receive(() => resolve(wrapped));
      };
      this.#wire.deliver(() => {
        if (!isLate) this.#client.network.connect(port).then(accept, (error) => this.#receive(() => reject(error)));
      });
    });
  }

  #wrap(socket: Socket): Socket {
    const wrapped: Socket = {
      remoteAddress: socket.remoteAddress,
      handlers: socket.handlers,
      write: (pieces, written) => {
        this.requests++;
        this.#wire.deliver(() => (this.#silenced.has(socket) ? written() : socket.write(pieces, written)));
      },
      destroy: () => this.#wire.deliver(() => socket.destroy()),
      end: () => this.#wire.deliver(() => socket.end()),
      pause: () => socket.pause(),
      resume: () => socket.resume(),
    };
    this.#sockets.add(socket);
    socket.handlers = {
      data: (chunk) => this.#receive(() => wrapped.handlers.data(chunk)),
      closed: () => {
        this.#sockets.delete(socket);
        this.#receive(() => wrapped.handlers.closed());
      },
    };
    return wrapped;
  }

  /** The second step puts the input after the timers that a block has held up. */
  #receive(callback: () => void): void {
    const arrive = (): void => this.#eventLoop.deliver(() => this.#eventLoop.soon(callback));
    this.#wire.deliver(() => (this.inputDelayMs > 0 ? this.#client.time.after(this.inputDelayMs, arrive) : arrive()));
  }
}
