import { expect, test } from 'vitest';
import { NoResponseError } from '../client/kafka-client.ts';
import { outageError } from './outage-error.ts';

test('an outage is reported by its root cause, without the requests that it has failed', () => {
  const refused = Object.assign(new Error('connect ECONNREFUSED'), { code: 'ECONNREFUSED' });
  const lookup = new NoResponseError('No response to FindCoordinator', { cause: refused });
  const cause = new NoResponseError('No response to ShareGroupHeartbeat', { cause: lookup });
  expect(outageError('report to group mailer', cause)).toMatchObject({
    message:
      'The worker cannot report to group mailer, and keeps trying. The connection was refused, so the broker is probably down',
    cause,
  });
});
