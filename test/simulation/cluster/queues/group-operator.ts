/** Sets the share group's limits, and pauses it now and then. */
import { ErrorCode } from '../../../../src/kafka-protocol/error-codes.ts';
import { incrementalAlterConfigsApi } from '../../../../src/kafka-protocol/messages/incremental-alter-configs.ts';
import type { VirtualClient } from '../virtual-client.ts';
import type { LimitChecks } from './limit-checks.ts';
import { type LimitsPlan, QUEUE_GROUP } from './queue-plan.ts';

const POLL_MS = 50;
const ADMIN_MS = 2_000;
const RUN_MS_MAX = 2_000;
const PAUSE_MS_MAX = 600;
/** The backlog at the end needs higher limits. They still need permits, so a stuck ledger would show. */
const RAISED = { 'share.delivery.paused': false, 'share.rate.limit.records': 1e6, 'share.max.record.locks': 1e6 };

export class GroupOperator {
  phase: 'erratic' | 'draining' | 'stopped' = 'erratic';
  readonly #client: VirtualClient;
  readonly #limits: LimitsPlan;
  readonly #checks: LimitChecks;

  constructor(client: VirtualClient, limits: LimitsPlan, checks: LimitChecks) {
    this.#client = client;
    this.#limits = limits;
    this.#checks = checks;
  }

  /** Makes one attempt. */
  setLimits(): Promise<boolean> {
    const { rateMax, intervalMs, concurrency } = this.#limits;
    return this.#tryToSet({
      'share.rate.limit.records': rateMax,
      'share.rate.limit.interval.ms': intervalMs,
      'share.max.record.locks': concurrency,
    });
  }

  async run(): Promise<void> {
    while (this.phase === 'erratic') {
      await this.#waitUpTo(RUN_MS_MAX);
      if (this.phase !== 'erratic' || !this.#limits.pauses) continue;
      await this.#tryToSet({ 'share.delivery.paused': true });
      await this.#waitUpTo(PAUSE_MS_MAX, () => this.#checks.notePause());
      this.#checks.noteResume();
      await this.#tryToSet({ 'share.delivery.paused': false });
    }
    this.#checks.isOver = true;
    // A request that timed out during a fault can still take effect.
    while (this.phase === 'draining') {
      await this.#tryToSet(RAISED);
      await this.#client.sleep(10 * POLL_MS);
    }
    this.#client.close();
  }

  async #waitUpTo(maxMs: number, poll = (): void => undefined): Promise<void> {
    const { random, time, tempo } = this.#client.options;
    const endMs = time.now + random.next() * maxMs * tempo.scale;
    do {
      poll();
      await this.#client.sleep(POLL_MS);
    } while (this.phase === 'erratic' && time.now < endMs);
  }

  async #tryToSet(values: Readonly<Record<string, unknown>>): Promise<boolean> {
    const configs = Object.entries(values).map(([name, value]) => ({ name, configOperation: 0, value: `${value}` }));
    const body = { resources: [{ resourceType: 32, resourceName: QUEUE_GROUP, configs }], validateOnly: false };
    const response = await this.#client.ask(incrementalAlterConfigsApi, 1, body, ADMIN_MS);
    const isSet = response?.responses[0]?.errorCode === ErrorCode.NONE;
    if (!isSet) this.#client.switchBroker();
    return isSet;
  }
}
