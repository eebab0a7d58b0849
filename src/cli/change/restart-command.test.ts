import { expect, test } from 'vitest';
import { fillIn } from './restart-command.ts';

test('fillIn() substitutes id and host, and rejects a host that is unsafe in a shell', () => {
  const command = 'ssh {host} systemctl restart flotilla-{id}';
  expect(fillIn(command, { id: 2, host: 'b2.example.org' })).toBe('ssh b2.example.org systemctl restart flotilla-2');
  for (const host of ['-oProxyCommand=x', 'a;b', 'a b', '$(a)', undefined]) {
    expect(() => fillIn(command, { id: 2, host })).toThrow(/^Broker 2 has no usable host name/);
  }
  expect(fillIn('kubectl delete pod flotilla-{id}', { id: 0, host: undefined })).toBe('kubectl delete pod flotilla-0');
});
