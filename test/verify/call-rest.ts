import { vi } from 'vitest';
import { PATIENTLY } from './killable-cluster.ts';

/** Retries until the request succeeds. */
export function callRest<Answer>(url: string, method = 'GET', body?: object): Promise<Answer> {
  const headers = { 'content-type': 'application/json' };
  return vi.waitFor(async () => {
    const response = await fetch(url, { method, headers, body: body === undefined ? null : JSON.stringify(body) });
    if (!response.ok) throw new Error(`${method} ${url}: ${await response.text()}`);
    return (await response.json()) as Answer;
  }, PATIENTLY);
}
