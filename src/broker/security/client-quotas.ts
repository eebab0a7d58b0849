/**
 * Tracks client usage and computes throttle times (Kafka's `ClientQuotaManager`). Without quotas nothing is tracked.
 *
 * Accounts are cached until any quota changes; usage survives the change. Clients choose their ids, so the number of
 * tracked rates is bounded, and clients beyond the bound share one.
 */
import type { Clock } from '../../std/environment.ts';
import type { ClientQuota } from './client-quota.ts';
import { type FoundLimit, findLimit } from './find-limit.ts';
import { parseAddress } from './ip-address.ts';
import type { Principal } from './principal.ts';
import { Usage } from './usage.ts';

export const USAGES_MAX = 10_000;
const KEPT_KEY_LENGTH_MAX = 512;
const IDLE_MS_MAX = 3_600_000;
/** A rate without outstanding usage is idle sooner, because forgetting it forgives nothing. */
const DRAINED_MS_MAX = 60_000;
/** As in Kafka, so that one slow request does not throttle a client for minutes. */
const REQUEST_WAIT_MS_MAX = 1000;
/** The largest `throttle_time_ms`. */
const WAIT_MS_MAX = 2 ** 31 - 1;
const EVERYBODY_ELSE = '\0';

/** Immutable (`PersistentMap`). */
export interface QuotaMap {
  readonly size: number;
  values(): Iterable<ClientQuota>;
  get(key: string): ClientQuota | undefined;
}

/** One client's usage against one limit. */
export class QuotaMeter {
  readonly limit: number;
  readonly #usage: Usage;
  readonly #burstMs: number;
  readonly #waitMsMax: number;

  constructor(limit: number, usage: Usage, { burstMs, waitMsMax }: { burstMs: number; waitMsMax: number }) {
    this.limit = limit;
    this.#usage = usage;
    this.#burstMs = burstMs;
    this.#waitMsMax = waitMsMax;
  }

  /** How much an idle client can use at once without being throttled. */
  get burst(): number {
    return (this.limit * this.#burstMs) / 1000;
  }

  /** Returns the resulting throttle time. */
  record(amount: number, nowMs: number): number {
    this.#usage.record(amount, this.limit, nowMs);
    this.#usage.forgive((this.limit * (this.#burstMs + this.#waitMsMax)) / 1000);
    return this.waitMs(nowMs);
  }

  waitMs(nowMs: number): number {
    return Math.min(this.#usage.waitMs(this.limit, this.#burstMs, nowMs), this.#waitMsMax);
  }
}

/** An undefined meter means no limit. */
export interface ClientAccount {
  /** Bytes of Produce requests. */
  readonly producer: QuotaMeter | undefined;
  /** Bytes of Fetch responses. */
  readonly consumer: QuotaMeter | undefined;
  /** Percentage of event loop time. */
  readonly requests: QuotaMeter | undefined;
  /** Partitions created and deleted. Counted only on the controller. */
  readonly mutations: QuotaMeter | undefined;
}

export interface ClientQuotasOptions {
  /** Returns the current quotas. */
  quotas(): QuotaMap;
  readonly clock: Pick<Clock, 'monotonicMs'>;
  /** The burst size, as time at the quota's rate. */
  readonly burstMs: number;
}

export class ClientQuotas {
  readonly #options: ClientQuotasOptions;
  readonly #usages = new Map<string, Usage>();
  /** Total throttle time, for metrics. */
  readonly waitedMs = { produce: 0, fetch: 0, request: 0 };
  /** Called when a client has to share the rate of all those beyond the bound. */
  onOverflow: (() => void) | undefined;
  #quotas: QuotaMap | undefined;
  #ipQuotas: QuotaMap | undefined;
  /** Connections per second by address. The key undefined holds the default. */
  #ipLimits = new Map<bigint | undefined, number>();
  /** A cache, valid for `#quotas`. */
  #accounts = new Map<string, ClientAccount>();

  constructor(options: ClientQuotasOptions) {
    this.#options = options;
  }

  get isActive(): boolean {
    return this.#options.quotas().size > 0;
  }

  /** The keys of the rates that could not make room for another. */
  activeKeys(): string[] {
    const nowMs = this.#options.clock.monotonicMs();
    return [...this.#usages].filter(([, usage]) => !isIdle(usage, nowMs)).map(([key]) => key);
  }

  /** The result is valid until {@link version} changes. */
  accountOf(principal: Principal, clientId: string): ClientAccount {
    const quotas = this.#options.quotas();
    if (quotas !== this.#quotas || this.#accounts.size >= USAGES_MAX) {
      this.#quotas = quotas;
      this.#accounts = new Map();
    }
    const key = `${principal}\0${clientId}`;
    let account = this.#accounts.get(key);
    if (account === undefined) {
      const client = { user: principal.slice('User:'.length), clientId };
      const meter = (name: string, waitMsMax?: number) =>
        this.#meterOf(name, findLimit(quotas, name, client), waitMsMax);
      account = {
        producer: meter('producer_byte_rate'),
        consumer: meter('consumer_byte_rate'),
        mutations: meter('controller_mutation_rate'),
        requests: meter('request_percentage', REQUEST_WAIT_MS_MAX),
      };
      if (key.length <= KEPT_KEY_LENGTH_MAX) this.#accounts.set(key, account);
    }
    return account;
  }

  /** The throttle time for a new connection. If it is 0, the connection has been counted. */
  connectionWaitMs(host: string): number {
    const quotas = this.#options.quotas();
    if (quotas.size === 0) return 0;
    if (quotas !== this.#ipQuotas) {
      this.#ipQuotas = quotas;
      this.#ipLimits = ipLimitsOf(quotas);
    }
    const address = parseAddress(host);
    const limit = this.#ipLimits.get(address) ?? this.#ipLimits.get(undefined);
    if (limit === undefined) return 0;
    const meter = this.#meterOf('connection_creation_rate', { limit, share: `${address ?? host}` })!;
    const nowMs = this.#options.clock.monotonicMs();
    const waitMs = meter.waitMs(nowMs);
    if (waitMs === 0) meter.record(1, nowMs);
    return waitMs;
  }

  /** Its identity changes whenever a quota does. */
  get version(): unknown {
    return this.#options.quotas();
  }

  #meterOf(name: string, found: FoundLimit | undefined, waitMsMax = WAIT_MS_MAX): QuotaMeter | undefined {
    if (found === undefined) return undefined;
    const { clock, burstMs } = this.#options;
    const nowMs = clock.monotonicMs();
    if (this.#usages.size >= USAGES_MAX) this.#forgetIdle(nowMs);
    const isFull = this.#usages.size >= USAGES_MAX && !this.#usages.has(`${name}\0${found.share}`);
    if (isFull) this.onOverflow?.();
    const key = `${name}\0${isFull ? EVERYBODY_ELSE : found.share}`;
    let usage = this.#usages.get(key);
    if (usage === undefined) {
      usage = new Usage(nowMs);
      this.#usages.set(key, usage);
    }
    return new QuotaMeter(found.limit, usage, { burstMs, waitMsMax });
  }

  #forgetIdle(nowMs: number): void {
    for (const [key, usage] of this.#usages) {
      if (isIdle(usage, nowMs)) this.#usages.delete(key);
    }
  }
}

function isIdle({ usedMs, drainedMs }: Usage, nowMs: number): boolean {
  return nowMs - usedMs > IDLE_MS_MAX || nowMs - drainedMs > DRAINED_MS_MAX;
}

function ipLimitsOf(quotas: QuotaMap): Map<bigint | undefined, number> {
  const found = new Map<bigint | undefined, number>();
  for (const { entity, limits } of quotas.values()) {
    const [type, name] = entity[0]!;
    const limit = limits.find(([key]) => key === 'connection_creation_rate')?.[1];
    if (type === 'ip' && limit !== undefined) found.set(name === null ? undefined : parseAddress(name), limit);
  }
  return found;
}
