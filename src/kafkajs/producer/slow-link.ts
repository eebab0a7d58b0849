/** The bug: a request times out while the link is still busy with earlier ones. Here each response restarts the clocks. */
import type { RequestQueue } from '../internals.ts';
import { wrap } from '../wrap.ts';
import { nowMs } from './real-time.ts';

export function repairSlowLink(queue: RequestQueue): void {
  let respondedMs = Number.NEGATIVE_INFINITY;
  wrap(queue, 'fulfillRequest', (fulfill, response) => {
    respondedMs = nowMs();
    fulfill(response);
  });
  wrap(queue, 'createSocketRequest', (create, pushed) => {
    const request = create(pushed);
    wrap(request, 'timeoutRequest', (timeOut) => {
      if (nowMs() - respondedMs > request.requestTimeout) timeOut();
    });
    return request;
  });
}
