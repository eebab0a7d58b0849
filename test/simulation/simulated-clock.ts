/**
 * Virtual time. All events are in one queue, ordered by time and then by order of scheduling. One event runs at a time,
 * and its promise jobs are drained before the next. Nothing waits for real time.
 */
import { assert } from '../../src/std/assert.ts';
import type { Clock, TimerHandle, Timers } from '../../src/std/environment.ts';

/** Doubles as its timer handle and holds its machine, to save allocations: a run creates millions. */
class ScheduledEvent implements TimerHandle {
  readonly atMs: number;
  readonly order: number;
  /** Undefined once canceled. */
  callback: (() => void) | undefined;
  readonly machine: SimulatedMachineTime | undefined;

  constructor(atMs: number, order: number, callback: () => void, machine: SimulatedMachineTime | undefined) {
    this.atMs = atMs;
    this.order = order;
    this.callback = callback;
    this.machine = machine;
  }

  cancel(): void {
    this.callback = undefined;
  }
}

/** Immediates queued at once. Node drains promise jobs between them, so events need no loop turn each. */
const BURST_EVENTS = 64;

export class SimulatedTime implements Clock, Timers {
  #nowMs = 0;
  #order = 0;
  readonly #heap: ScheduledEvent[] = [];
  #running = false;
  /** Events that ran so far; two runs of one seed must agree on it. */
  eventsRun = 0;
  /** The value of `now` at the latest `leap`. */
  leapedAtMs = Number.NEGATIVE_INFINITY;
  #wallStartMs: number;

  constructor(options: { wallStartMs?: number } = {}) {
    this.#wallStartMs = options.wallStartMs ?? 1_700_000_000_000;
  }

  get now(): number {
    return this.#nowMs;
  }

  monotonicMs(): number {
    return this.#nowMs;
  }

  wallMs(): number {
    return Math.floor(this.#wallStartMs + this.#nowMs);
  }

  /** Advances all wall clocks without running events, to simulate days of downtime. */
  leap(byMs: number): void {
    this.#wallStartMs += byMs;
    this.leapedAtMs = this.#nowMs;
  }

  /** With a `machine`, the callback is delayed while it is paused, and dropped once it is killed. */
  after(delayMs: number, callback: () => void, machine?: SimulatedMachineTime): TimerHandle {
    assert(delayMs >= 0, 'A timer cannot run in the past');
    const event = new ScheduledEvent(this.#nowMs + delayMs, this.#order++, callback, machine);
    this.#push(event);
    return event;
  }

  soon(callback: () => void): void {
    this.after(0, callback);
  }

  /** A process's view of this time, which can be paused and killed without touching the others. */
  machine(options: { wallOffsetMs?: number; monotonicOffsetMs?: number; rate?: number } = {}): SimulatedMachineTime {
    return new SimulatedMachineTime(this, options);
  }

  /** Runs all events up to and including `untilMs`; the clock then shows `untilMs`. */
  async runUntil(untilMs: number): Promise<void> {
    await this.#run(() => {
      const next = this.#peek();
      return next === undefined || next.atMs > untilMs;
    });
    this.#nowMs = Math.max(this.#nowMs, untilMs);
  }

  async runFor(durationMs: number): Promise<void> {
    await this.runUntil(this.#nowMs + durationMs);
  }

  /** Runs events until `condition` holds. Throws if the queue runs empty or `limitMs` passes first. */
  async runUntilTrue(condition: () => boolean, limitMs = 3_600_000): Promise<void> {
    const endMs = this.#nowMs + limitMs;
    await this.#run(() => {
      if (condition()) return true;
      const next = this.#peek();
      if (next === undefined) throw new Error('The simulation has no events left and its condition does not hold');
      if (next.atMs > endMs) throw new Error(`The condition of the simulation did not hold within ${limitMs} ms`);
      return false;
    });
  }

  /** Runs events until `promise` settles and gives its result. */
  async settle<T>(promise: Promise<T>, limitMs = 3_600_000): Promise<T> {
    let settled = false;
    const done = (): void => {
      settled = true;
    };
    promise.then(done, done);
    await this.runUntilTrue(() => settled, limitMs);
    return promise;
  }

  /** Runs until no event is left: only for things that do not rearm timers forever. */
  async drain(): Promise<void> {
    await this.#run(() => this.#peek() === undefined);
  }

  #run(finished: () => boolean): Promise<void> {
    assert(!this.#running, 'Virtual time is already running');
    this.#running = true;
    return new Promise<void>((resolve, reject) => {
      let ended = false;
      const end = (settle: () => void): void => {
        ended = true;
        this.#running = false;
        settle();
      };
      const burst = (): void => {
        for (let i = 0; i < BURST_EVENTS; i++) setImmediate(runOne);
        setImmediate(() => {
          if (!ended) burst();
        });
      };
      const runOne = (): void => {
        if (ended) return;
        try {
          if (finished()) end(resolve);
          else this.#runNext();
        } catch (error) {
          end(() => reject(error));
        }
      };
      burst();
    });
  }

  #runNext(): void {
    const event = this.#pop();
    if (event === undefined || event.callback === undefined) return;
    assert(event.atMs >= this.#nowMs, 'Virtual time must not go back');
    this.#nowMs = event.atMs;
    this.eventsRun++;
    if (event.machine === undefined) event.callback();
    else event.machine.run(event);
  }

  /** The next live event; canceled ones are dropped on the way. */
  #peek(): ScheduledEvent | undefined {
    for (;;) {
      const first = this.#heap[0];
      if (first === undefined || first.callback !== undefined) return first;
      this.#pop();
    }
  }

  #push(event: ScheduledEvent): void {
    const heap = this.#heap;
    let child = heap.length;
    heap.push(event);
    while (child > 0) {
      const parent = (child - 1) >> 1;
      if (!isBefore(event, heap[parent]!)) break;
      heap[child] = heap[parent]!;
      child = parent;
    }
    heap[child] = event;
  }

  #pop(): ScheduledEvent | undefined {
    const heap = this.#heap;
    const first = heap[0];
    const last = heap.pop();
    if (first === undefined || last === undefined || heap.length === 0) return first;
    let parent = 0;
    for (;;) {
      let child = 2 * parent + 1;
      if (child >= heap.length) break;
      if (child + 1 < heap.length && isBefore(heap[child + 1]!, heap[child]!)) child++;
      if (!isBefore(heap[child]!, last)) break;
      heap[parent] = heap[child]!;
      parent = child;
    }
    heap[parent] = last;
    return first;
  }
}

function isBefore(a: ScheduledEvent, b: ScheduledEvent): boolean {
  return a.atMs < b.atMs || (a.atMs === b.atMs && a.order < b.order);
}

/**
 * The clock and timers of one simulated process. After a kill, its callbacks never run. During a pause (SIGSTOP) its
 * clocks keep running, and its callbacks wait and then run in order.
 */
export class SimulatedMachineTime implements Clock, Timers {
  readonly #time: SimulatedTime;
  readonly #monotonicOffsetMs: number;
  /** The speed of its clocks and timers. 1 is exact. */
  readonly #rate: number;
  /** Added to the wall clock; a test may make it jump at any time. */
  wallOffsetMs: number;
  #state: 'running' | 'paused' | 'killed' = 'running';
  /** Callbacks held by a pause. New ones queue here until all have run, so that streams stay in order. */
  readonly #held: (() => void)[] = [];
  #catchingUp = false;

  constructor(time: SimulatedTime, options: { wallOffsetMs?: number; monotonicOffsetMs?: number; rate?: number }) {
    this.#time = time;
    this.wallOffsetMs = options.wallOffsetMs ?? 0;
    this.#monotonicOffsetMs = options.monotonicOffsetMs ?? 0;
    this.#rate = options.rate ?? 1;
  }

  get state(): 'running' | 'paused' | 'killed' {
    return this.#state;
  }

  monotonicMs(): number {
    return this.#time.monotonicMs() * this.#rate + this.#monotonicOffsetMs;
  }

  wallMs(): number {
    return this.#time.wallMs() + Math.floor((this.#rate - 1) * this.#time.now) + this.wallOffsetMs;
  }

  after(delayMs: number, callback: () => void): TimerHandle {
    return this.#time.after(delayMs / this.#rate, callback, this);
  }

  soon(callback: () => void): void {
    this.after(0, callback);
  }

  /** Delivers an external event, such as a message or a disk completion: now, on resume, or never. */
  deliver(callback: () => void): void {
    if (this.#state === 'killed') return;
    if (this.#state === 'paused' || this.#catchingUp) this.#held.push(callback);
    else callback();
  }

  /** Runs an event that is due. A held event can still be canceled. */
  run(event: ScheduledEvent): void {
    if (this.#state === 'running' && !this.#catchingUp) event.callback?.();
    else this.deliver(() => event.callback?.());
  }

  pause(): void {
    if (this.#state === 'running') this.#state = 'paused';
  }

  resume(): void {
    if (this.#state !== 'paused') return;
    this.#state = 'running';
    if (this.#catchingUp || this.#held.length === 0) return;
    this.#catchingUp = true;
    this.#time.soon(() => this.#runHeld());
  }

  /** One event each, so that promise jobs are drained between them. */
  #runHeld(): void {
    const next = this.#state === 'running' ? this.#held.shift() : undefined;
    if (next === undefined) {
      this.#catchingUp = false;
      return;
    }
    next();
    this.#time.soon(() => this.#runHeld());
  }

  kill(): void {
    this.#state = 'killed';
    this.#held.length = 0;
  }
}
