import { expect, it } from 'vitest';
import { LatestFailures } from './latest-failures.ts';

it.each([
  [2, 'Request failed: 503', 'Request failed: 401'],
  [2, '550 No such mailbox', '451 No such mailbox'],
  [2, 'Exited with code 1.', 'Exited with code 2.'],
  [1, 'User 17 is unknown', 'User 81234 is unknown'],
  [1, 'Status 503 for ada@example.com from 10.0.0.7', 'Status 503 for bob@example.com from 10.0.0.8'],
])('counts %i reasons in "%s" and "%s"', (count, ...reasons) => {
  const failures = new LatestFailures(10);
  for (const reason of reasons) failures.add({ reason, attempts: 1, dead: 0, offset: 0, timeMs: 0 });
  expect(failures.all).toHaveLength(count);
});
