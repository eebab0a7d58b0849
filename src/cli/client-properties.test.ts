import { describe, expect, test } from 'vitest';
import { parseClientProperties } from './client-properties.ts';

const JAAS =
  'sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required username="alice" password="s3cret";';

describe('parseClientProperties()', () => {
  test("reads the properties of Kafka's tools", () => {
    const { credentials, tls } = parseClientProperties(`
      security.protocol=SASL_PLAINTEXT
      sasl.mechanism=SCRAM-SHA-512
      ${JAAS}
      request.timeout.ms=5000
    `);
    expect(credentials).toMatchObject({ mechanism: 'SCRAM-SHA-512', user: 'alice' });
    expect([credentials!.password.reveal(), `${credentials!.password}`, tls]).toEqual([
      's3cret',
      '[hidden]',
      undefined,
    ]);
  });

  test('needs no properties for a plaintext cluster', () => {
    expect(parseClientProperties(`client.id=x\n${JAAS}`)).toEqual({ credentials: undefined, tls: undefined });
  });

  test.each([
    ['security.protocol=TLS', 'security.protocol=TLS is not supported'],
    ['security.protocol=SASL_SSL', 'sasl.mechanism is not set'],
    ['security.protocol=SASL_SSL\nsasl.mechanism=GSSAPI', 'GSSAPI is not supported'],
    ['security.protocol=SASL_SSL\nsasl.mechanism=PLAIN', 'Set either sasl.jaas.config'],
    [
      `security.protocol=SASL_SSL\nsasl.mechanism=PLAIN\n${JAAS.replace(';', '')}`,
      'sasl.jaas.config: It must end with ";"',
    ],
    ['security.protocol=SSL\nssl.truststore.location=/no/such', '/no/such'],
    ['security.protocol=SSL\nssl.truststore.certificates=x', 'neither PEM'],
  ])('rejects %j', (text, message) => {
    expect(() => parseClientProperties(text)).toThrow(message);
    expect(() => parseClientProperties(text)).not.toThrow('s3cret');
  });
});
