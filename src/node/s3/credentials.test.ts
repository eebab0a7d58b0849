import { beforeEach, describe, expect, it } from 'vitest';
import { type Credentials, renewedCredentials } from './credentials.ts';

const HOUR_MS = 3_600_000;

describe('renewedCredentials', () => {
  let nowMs = 0;
  let fetches: { resolve(credentials: Credentials): void; reject(error: Error): void }[];
  const clock = { wallMs: () => nowMs, monotonicMs: () => nowMs };
  const fetch = () =>
    new Promise<Credentials>((resolve, reject) => {
      fetches.push({ resolve, reject });
    });
  const keys = (name: string, expiresMs = nowMs + HOUR_MS) => ({ accessKeyId: name, secretAccessKey: 's', expiresMs });
  const settled = () => new Promise((resolve) => setImmediate(resolve));
  beforeEach(() => {
    nowMs = 0;
    fetches = [];
  });

  it('shares one fetch between callers, and renews in the background before expiry', async () => {
    const source = renewedCredentials(fetch, clock);
    const waiting = [source(), source(), source()];
    expect(fetches).toHaveLength(1);
    const first = keys('first');
    fetches[0]!.resolve(first);
    expect(await Promise.all(waiting)).toEqual([first, first, first]);
    nowMs = HOUR_MS - 400_000;
    expect(await source()).toBe(first);
    expect(fetches).toHaveLength(1);
    nowMs = HOUR_MS - 200_000;
    expect(await source()).toBe(first);
    expect(await source()).toBe(first);
    expect(fetches).toHaveLength(2);
    const second = keys('second');
    fetches[1]!.resolve(second);
    await settled();
    expect(await source()).toBe(second);
  });

  it('tolerates failed renewals until the credentials expire', async () => {
    const source = renewedCredentials(fetch, clock);
    const waiting = source();
    fetches[0]!.resolve(keys('first'));
    const first = await waiting;
    nowMs = HOUR_MS - 200_000;
    expect(await source()).toBe(first);
    fetches[1]!.reject(new Error('away'));
    await settled();
    expect(await source()).toBe(first);
    expect(fetches).toHaveLength(2);
    nowMs += 10_000;
    expect(await source()).toBe(first);
    expect(fetches).toHaveLength(3);
    fetches[2]!.reject(new Error('away'));
    await settled();
    nowMs = HOUR_MS - 30_000;
    const last = source();
    fetches[3]!.reject(new Error('away'));
    await expect(last).rejects.toThrow('away');
  });

  it('returns rejected credentials again if there are no others', async () => {
    const source = renewedCredentials(fetch, clock);
    const waiting = source();
    fetches[0]!.resolve(keys('first'));
    const first = await waiting;
    const again = source(first);
    fetches[1]!.resolve({ ...first });
    expect(await again).toBe(first);
    const others = source(first);
    fetches[2]!.resolve(keys('second'));
    expect((await others).accessKeyId).toBe('second');
    expect((await source(first)).accessKeyId).toBe('second');
    expect(fetches).toHaveLength(3);
  });
});
