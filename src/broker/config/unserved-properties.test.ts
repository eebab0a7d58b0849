import { expect, test } from 'vitest';
import { BROKER_PROPERTIES } from './broker-properties.ts';
import { definitionOf } from './broker-property.ts';
import { whyInert } from './inert-broker-properties.ts';
import { parseBrokerConfig } from './parse-broker-config.ts';
import { refuseUnknown, unknownProperty } from './unserved-properties.ts';

/** The security properties of a Kafka broker. */
const KAFKA = `
  authorizer.class.name controller.listener.names early.start.listeners inter.broker.listener.name
  principal.builder.class sasl.client.callback.handler.class sasl.enabled.mechanisms sasl.jaas.config
  sasl.kerberos.kinit.cmd sasl.kerberos.min.time.before.relogin sasl.kerberos.principal.to.local.rules
  sasl.kerberos.service.name sasl.kerberos.ticket.renew.jitter sasl.kerberos.ticket.renew.window.factor
  sasl.login.callback.handler.class sasl.login.class sasl.login.connect.timeout.ms sasl.login.read.timeout.ms
  sasl.login.refresh.buffer.seconds sasl.login.refresh.min.period.seconds sasl.login.refresh.window.factor
  sasl.login.refresh.window.jitter sasl.login.retry.backoff.max.ms sasl.login.retry.backoff.ms
  sasl.mechanism.controller.protocol sasl.mechanism.inter.broker.protocol sasl.oauthbearer.assertion.algorithm
  sasl.oauthbearer.assertion.claim.aud sasl.oauthbearer.assertion.claim.exp.seconds
  sasl.oauthbearer.assertion.claim.iss sasl.oauthbearer.assertion.claim.jti.include
  sasl.oauthbearer.assertion.claim.nbf.seconds sasl.oauthbearer.assertion.claim.sub
  sasl.oauthbearer.assertion.file sasl.oauthbearer.assertion.private.key.file
  sasl.oauthbearer.assertion.private.key.passphrase sasl.oauthbearer.assertion.template.file
  sasl.oauthbearer.allow.unverified.audience sasl.oauthbearer.allow.unverified.issuer
  sasl.oauthbearer.client.credentials.client.id sasl.oauthbearer.client.credentials.client.secret
  sasl.oauthbearer.clock.skew.seconds sasl.oauthbearer.expected.audience sasl.oauthbearer.expected.issuer
  sasl.oauthbearer.jwks.endpoint.refresh.ms sasl.oauthbearer.jwks.endpoint.retry.backoff.max.ms
  sasl.oauthbearer.jwks.endpoint.retry.backoff.ms sasl.oauthbearer.jwks.endpoint.url
  sasl.oauthbearer.jwt.retriever.class sasl.oauthbearer.jwt.validator.class sasl.oauthbearer.scope
  sasl.oauthbearer.scope.claim.name sasl.oauthbearer.sub.claim.name sasl.oauthbearer.token.endpoint.url
  sasl.server.callback.handler.class sasl.server.max.receive.size security.inter.broker.protocol
  security.providers ssl.allow.dn.changes ssl.allow.san.changes ssl.cipher.suites ssl.client.auth
  ssl.enabled.protocols ssl.endpoint.identification.algorithm ssl.engine.factory.class ssl.key.password
  ssl.keymanager.algorithm ssl.keystore.certificate.chain ssl.keystore.key ssl.keystore.location
  ssl.keystore.password ssl.keystore.type ssl.principal.mapping.rules ssl.protocol ssl.provider
  ssl.secure.random.implementation ssl.trustmanager.algorithm ssl.truststore.certificates
  ssl.truststore.location ssl.truststore.password ssl.truststore.type
`
  .trim()
  .split(/\s+/);

test('every Kafka security property is supported, harmless, or fatal', () => {
  const unserved = KAFKA.filter((name) => definitionOf(name) === undefined);
  const refused = unserved.filter((name) => refuseUnknown(name, []) !== undefined);
  expect(refused).toEqual([
    'principal.builder.class',
    'sasl.oauthbearer.jwt.validator.class',
    'sasl.server.callback.handler.class',
    'ssl.engine.factory.class',
  ]);
  const harmless = unserved.filter((name) => !refused.includes(name));
  for (const name of harmless) expect(unknownProperty(name, [])).toMatch(/is ignored: ./);
  expect(KAFKA.length - unserved.length).toBeGreaterThan(25);
});

const BASE = 'node.id=1\ncontroller.quorum.voters=1@127.0.0.1:9192\nlog.dirs=/d\n';
const LOGIN = 'listeners=SASL_PLAINTEXT://127.0.0.1:9092\nsasl.enabled.mechanisms=SCRAM-SHA-512\n';

test.each([
  ['autorizer.class.name=x', 'authorizer.class.name'],
  ['http.tokn=0123456789abcdef', 'http.token'],
  ['HTTP_TOKEN=0123456789abcdef', 'http.token'],
  ['raft.tls.mod=required', 'raft.tls.mode'],
  [`${LOGIN}sl.client.auth=required`, 'ssl.client.auth'],
  [`${LOGIN}listner.name.sasl_plaintext.ssl.client.auth=required`, 'ssl.client.auth'],
  [`${LOGIN}super.user.listeners=ADMIN`, 'super.users.listeners'],
  [`${LOGIN}super.users=User:admin`, 'authorizer.class.name='],
])('a typo that would leave the broker unprotected is fatal: %j', (lines, meant) => {
  expect(() => parseBrokerConfig(BASE + lines)).toThrow(`Allowed: ${meant}`);
});

test.each([
  'broker.session.timeout.ms',
  'group.share.max.delivery.count.limit',
  'group.streams.max.size',
  'log.remote.copy.lag.ms',
  'remote.log.manager.copy.quota.window.size.seconds',
])("Kafka's %s is not taken for a typo", (name) => {
  expect(parseBrokerConfig(`${BASE}${name}=1`).warnings).toEqual([expect.stringMatching(/is ignored: /)]);
});

test('no property that has an effect counts as one without', () => {
  expect(Object.keys(BROKER_PROPERTIES).filter((name) => whyInert(name) !== undefined)).toEqual([]);
});

test('other typos are warnings', () => {
  expect(parseBrokerConfig(`${BASE}${LOGIN}log.retention.hour=1\nnum.io.threads=8`).warnings).toHaveLength(2);
});

test('the lines of a key or a password that was pasted without backslashes are not quoted', () => {
  const pasted = ['MIIEvQIBADANBgkqhkiG9w0BAQEFAASC', 'c2VjcmV0+/A==', 'c2VjcmV0+/A=x', 'user_alice="s3cret";'];
  const { warnings } = parseBrokerConfig(`${BASE}# A comment\n${pasted.join('\r\n')}\nlistners=x`);
  expect(warnings).toEqual([
    expect.stringMatching(/^Ignoring lines that are not properties: 5, 6, 7, 8\. /),
    'Unknown property listners is ignored; did you mean listeners?',
  ]);
});
