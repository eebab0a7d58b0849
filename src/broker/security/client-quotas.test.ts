import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { type ClientQuota, type QuotaEntity, quotaKey } from './client-quota.ts';
import { ClientQuotas } from './client-quotas.ts';
import { Usage } from './usage.ts';

const BURST_MS = 10_000;

function quotaMap(quotas: readonly (readonly [QuotaEntity, number])[], key = 'producer_byte_rate') {
  const all = quotas.map(([entity, limit]): ClientQuota => ({ entity, limits: [[key, limit]] }));
  return new Map(all.map((quota) => [quotaKey(quota.entity), quota]));
}

describe('Usage', () => {
  test('allows an idle client a burst', () => {
    const usage = new Usage(0);
    usage.record(20_000, 1000, 50_000);
    expect(usage.waitMs(1000, BURST_MS, 50_000)).toBe(10_000);
    expect(usage.waitMs(2000, BURST_MS, 50_000)).toBe(0);
    expect(usage.waitMs(1000, BURST_MS, 59_000)).toBe(1_000);
  });

  test('limits a compliant client to its rate plus a burst and one request', async () => {
    const request = fc.record({ bytes: fc.integer({ min: 0, max: 500_000 }), pauseMs: fc.nat(3000) });
    await fc.assert(
      fc.property(fc.array(request, { minLength: 5, maxLength: 40 }), (requests) => {
        const usage = new Usage(0);
        const limit = 10_000;
        let [nowMs, total] = [0, 0];
        for (let i = 0; nowMs < 600_000; i++) {
          const { bytes, pauseMs } = requests[i % requests.length]!;
          usage.record(bytes, limit, nowMs);
          total += bytes;
          nowMs += 1 + pauseMs + usage.waitMs(limit, BURST_MS, nowMs);
        }
        expect(total).toBeLessThanOrEqual((limit * (nowMs + BURST_MS)) / 1000 + 500_000);
      }),
      { numRuns: 100 },
    );
  });
});

describe('ClientQuotas', () => {
  const [user, client] = [['user', 'a'] as const, ['client-id', 'x'] as const];
  const [anyUser, anyClient] = [['user', null] as const, ['client-id', null] as const];
  const precedence: readonly QuotaEntity[] = [
    [client, user],
    [anyClient, user],
    [user],
    [client, anyUser],
    [anyClient, anyUser],
    [anyUser],
    [client],
    [anyClient],
  ];

  test('uses the most specific quota', () => {
    for (let from = 0; from < precedence.length; from++) {
      const quotas = quotaMap(precedence.slice(from).map((entity, i) => [entity, from + i + 1]));
      const account = new ClientQuotas({ quotas: () => quotas, clock: { monotonicMs: () => 0 }, burstMs: BURST_MS });
      expect(account.accountOf('User:a', 'x').producer?.limit).toBe(from + 1);
    }
  });

  test("shares a quota between a user's client ids, but not between users", () => {
    let quotas = quotaMap([[[anyUser], 1000]]);
    const all = new ClientQuotas({ quotas: () => quotas, clock: { monotonicMs: () => 0 }, burstMs: BURST_MS });
    const wait = (principal: 'User:a' | 'User:b', clientId: string) =>
      all.accountOf(principal, clientId).producer!.waitMs(0);
    all.accountOf('User:a', 'x').producer!.record(20_000, 0);
    expect([wait('User:a', 'x'), wait('User:a', 'y'), wait('User:b', 'x')]).toEqual([10_000, 10_000, 0]);
    // A new limit applies at once, and past usage is kept.
    quotas = quotaMap([[[anyUser], 500]]);
    expect(wait('User:a', 'x')).toBe(30_000);
    quotas = new Map();
    expect(all.accountOf('User:a', 'x').producer).toBeUndefined();
  });

  test('tracks a bounded number of rates, however many client ids there are', () => {
    const quotas = quotaMap([[[anyClient], 1000]]);
    const all = new ClientQuotas({ quotas: () => quotas, clock: { monotonicMs: () => 0 }, burstMs: BURST_MS });
    for (let i = 0; i < 10_000; i++) all.accountOf('User:a', `${i}`);
    all.accountOf('User:a', 'one more').producer!.record(20_000, 0);
    expect(all.accountOf('User:a', 'another').producer!.waitMs(0)).toBe(10_000);
    expect(all.accountOf('User:a', '5').producer!.waitMs(0)).toBe(0);
  });

  test('counts connections per address in any notation, and applies the default per address', () => {
    const quotas = quotaMap(
      [
        [[['ip', '::FFFF:10.0.0.1']], 2],
        [[['ip', null]], 1],
      ],
      'connection_creation_rate',
    );
    const all = new ClientQuotas({ quotas: () => quotas, clock: { monotonicMs: () => 0 }, burstMs: BURST_MS });
    const admitted = (host: string) => Array.from({ length: 50 }, () => all.connectionWaitMs(host)).indexOf(500);
    expect([admitted('10.0.0.1'), all.connectionWaitMs('10.0.0.1')]).toEqual([21, 500]);
    expect(all.connectionWaitMs('10.0.0.2')).toBe(0);
  });
});
