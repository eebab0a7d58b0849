/** Gets the permits for one group's partitions on this broker, and reports what became of them. One request is in flight. */
import type { Cluster } from '../../../broker/cluster/cluster.ts';
import type { BrokerId } from '../../../std/brands.ts';
import type { Clock, TimerHandle, Timers } from '../../../std/environment.ts';
import type { SharePartition } from '../share-partition.ts';
import type { WaitingFetches } from '../waiting-fetches.ts';
import type { Grant, PartitionReport } from './core/types.ts';
import { PermitAccount } from './permit-account.ts';
import { PERMIT_TIMEOUT_MS, REQUEST_PERMITS } from './permit-calls.ts';

const HEARTBEAT_MS = 2000;
const RETRY_MS = 200;

export interface RequestsHost {
  readonly cluster: Pick<Cluster, 'brokerId' | 'routes'>;
  readonly clock: Clock;
  readonly timers: Timers;
  readonly fetches: Pick<WaitingFetches, 'of'>;
  readonly coordinatorOf: (groupId: string) => BrokerId | undefined;
  readonly nextSequence: () => number;
  /** The broker leads no partition of the group, or the group has no limits any more. */
  readonly onUnused: (groupId: string) => void;
  readonly fail: (error: unknown) => void;
}

interface Call {
  readonly coordinator: BrokerId | undefined;
  readonly sentMs: number;
  readonly reports: ReadonlyMap<PermitAccount, PartitionReport>;
}

export class PermitRequests {
  readonly #groupId: string;
  readonly #host: RequestsHost;
  readonly #accounts = new Map<SharePartition, PermitAccount>();
  #call: Call | undefined;
  /** The next request that only asks for permits waits for this time, unless a nudge comes. */
  #askAtMs = 0;
  #isInLine = false;
  /** Since the latest request was sent. A nudge can overtake the response. */
  #isNudged = false;
  #heartbeatAtMs = 0;
  #retryAtMs = 0;
  #unansweredSinceMs: number | undefined;
  #timer: TimerHandle | undefined;
  #isStepDue = false;

  constructor(groupId: string, host: RequestsHost) {
    this.#groupId = groupId;
    this.#host = host;
  }

  /** For how long the coordinator has left this broker without a grant. */
  get unansweredMs(): number {
    return this.#unansweredSinceMs === undefined ? 0 : this.#host.clock.monotonicMs() - this.#unansweredSinceMs;
  }

  get hasNews(): boolean {
    return [...this.#accounts.values()].some(({ hasNews }) => hasNews);
  }

  add(share: SharePartition): void {
    if (!this.#accounts.has(share)) this.#accounts.set(share, new PermitAccount(share, this.#host.nextSequence()));
  }

  /** To be called when jobs, locks, fetches, configs or the coordinator may have changed. */
  review(): void {
    if (this.#isStepDue) return;
    this.#isStepDue = true;
    this.#host.timers.soon(() => {
      this.#isStepDue = false;
      this.#step();
    });
  }

  nudge(): void {
    this.#isNudged = true;
    this.review();
  }

  #step(): void {
    const { clock, timers, coordinatorOf, onUnused } = this.#host;
    const nowMs = clock.monotonicMs();
    this.#timer?.cancel();
    for (const [share, account] of this.#accounts) {
      if (!share.host.isCurrent() || !share.permits.areNeeded) this.#accounts.delete(share);
      else if (account.returnsAtMs <= nowMs) share.permits.dropUnused();
    }
    if (this.#accounts.size === 0) {
      this.#call = undefined;
      return onUnused(this.#groupId);
    }
    // A coordinator that has vanished would hold the call until its timeout.
    if (this.#call?.coordinator !== coordinatorOf(this.#groupId)) this.#call = undefined;
    if (this.#call === undefined && nowMs >= this.#retryAtMs) this.#sendIfDue(nowMs);

    const accounts = [...this.#accounts.values()];
    const heartbeatAtMs = accounts.some(({ isBusy }) => isBusy) ? this.#heartbeatAtMs : 0;
    const times = [this.#askAtMs, this.#retryAtMs, heartbeatAtMs, ...accounts.map(({ returnsAtMs }) => returnsAtMs)];
    const nextMs = Math.min(...times.filter((atMs) => atMs > nowMs));
    if (Number.isFinite(nextMs)) this.#timer = timers.after(Math.ceil(nextMs - nowMs), () => this.review());
  }

  #sendIfDue(nowMs: number): void {
    const accounts = [...this.#accounts.values()];
    const isReportDue = accounts.some(({ hasNews, isBusy }) => hasNews || (isBusy && nowMs >= this.#heartbeatAtMs));
    if (!isReportDue && !this.#isNudged && nowMs < this.#askAtMs) return;
    const fetches = this.#host.fetches.of(this.#groupId);
    const unused = accounts.reduce((sum, { share }) => sum + share.permits.unused, 0);
    const slots = Math.max(0, fetches.reduce((sum, fetch) => sum + fetch.slots, 0) - unused);
    const reports = new Map<PermitAccount, PartitionReport>();
    for (const account of accounts) {
      const wanted = slots > 0 ? account.wantedBy(fetches) : 0;
      if (wanted > 0 || account.hasNews || (isReportDue && account.isBusy))
        reports.set(account, account.report(wanted));
    }
    // A broker that stands in line says that it wants nothing any more, so that the next one gets its turn.
    if (reports.size === 0 && !this.#isInLine) return;
    if (isReportDue) this.#heartbeatAtMs = nowMs + HEARTBEAT_MS;
    const coordinator = this.#host.coordinatorOf(this.#groupId);
    this.#send({ coordinator, sentMs: nowMs, reports }, slots).catch(this.#host.fail);
  }

  async #send(call: Call, slots: number): Promise<void> {
    const { cluster, clock, nextSequence } = this.#host;
    const { coordinator, sentMs, reports } = call;
    const request = {
      groupId: this.#groupId,
      broker: cluster.brokerId,
      sequence: nextSequence(),
      slots,
      reports: [...reports.values()],
    };
    this.#call = call;
    this.#askAtMs = 0;
    this.#isInLine = false;
    this.#isNudged = false;
    this.#unansweredSinceMs ??= sentMs;
    const response =
      coordinator === undefined
        ? undefined
        : await REQUEST_PERMITS.call(cluster.routes, coordinator, request, PERMIT_TIMEOUT_MS).catch(() => undefined);
    if (this.#call !== call) return;
    this.#call = undefined;
    if (response?.grant === undefined) this.#retryAtMs = clock.monotonicMs() + RETRY_MS;
    else this.#receive(call, response.grant);
    this.review();
  }

  #receive({ sentMs, reports }: Call, { permits, shortage }: Grant): void {
    this.#unansweredSinceMs = undefined;
    this.#isInLine = shortage !== undefined;
    this.#askAtMs = this.#host.clock.monotonicMs() + (shortage?.retryInMs ?? 0);
    for (const [at, [account, report]] of [...reports].entries()) {
      const { share } = account;
      const count = permits[at]!;
      if (shortage?.limit !== undefined && count < report.wanted) share.permits.noteShortage(shortage.limit);
      account.confirm(report, count, sentMs);
      // Partitions enter the ledger's line in this order, so the one that was served goes to the back.
      if (count > 0 && this.#accounts.delete(share)) this.#accounts.set(share, account);
    }
  }
}
