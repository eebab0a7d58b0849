import { describe, expect, test } from 'vitest';
import { SeededRandom } from '../../std/seeded-random.ts';
import { parseBrokerConfig } from '../config/parse-broker-config.ts';
import { SaslServers } from './sasl-servers.ts';

function configOf(lines: string) {
  const file = `node.id=1\ncontroller.quorum.voters=1@127.0.0.1:9192\nlog.dirs=/data\n${lines}`;
  return parseBrokerConfig(Buffer.from(file)).config;
}

describe('SaslServers', () => {
  test('reloads users from a changed configuration, keeping those of removed listeners', () => {
    const both = 'listeners=SASL_PLAINTEXT://127.0.0.1:9092,OLD://127.0.0.1:9093\nsasl.enabled.mechanisms=PLAIN\n';
    const map = 'listener.security.protocol.map=OLD:SASL_PLAINTEXT,NEW:SASL_PLAINTEXT\n';
    const usersOf = (listener: string, user: string) =>
      `listener.name.${listener}.plain.sasl.jaas.config=PlainLoginModule required user_${user}="secret";\n`;
    const config = configOf(both + map + usersOf('sasl_plaintext', 'alice') + usersOf('old', 'alice'));
    const unused = undefined as never;
    const random = new SeededRandom(1);
    const options = { config, random, users: unused, clock: unused, timers: unused, observer: unused, log: unused };
    const servers = new SaslServers({ ...options, readKeySet: undefined });
    const logIn = (listener: string, user: string) =>
      servers.of(listener)!.mechanisms.get('PLAIN')!()(Buffer.from(`\0${user}\0secret`));
    const proven = logIn('SASL_PLAINTEXT', 'alice');
    expect(proven).toMatchObject({ kind: 'proven' });

    const changed = both.replace('OLD', 'NEW') + map + usersOf('sasl_plaintext', 'bob') + usersOf('new', 'bob');
    servers.reloadUsers(configOf(changed));
    expect(logIn('SASL_PLAINTEXT', 'bob')).toMatchObject({ kind: 'proven' });
    expect(logIn('SASL_PLAINTEXT', 'alice')).toMatchObject({ kind: 'refused' });
    expect('proof' in proven && proven.proof.isValid?.()).toBe(false);
    expect(logIn('OLD', 'alice')).toMatchObject({ kind: 'proven' });
  });
});
