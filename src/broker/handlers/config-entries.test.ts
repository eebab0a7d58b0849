import { expect, test } from 'vitest';
import { FakeBroker } from '../../../test/fakes/fake-broker.ts';
import { parseBrokerConfig } from '../config/parse-broker-config.ts';
import { describeBrokerConfigs, describeGroupConfigs } from './config-entries.ts';

test('describeBrokerConfigs() shows per-listener values, but no secrets or referenced values', () => {
  const reference = `\${env:RACK}`;
  const { config } = parseBrokerConfig(
    `node.id=1
log.dirs=/data
controller.quorum.voters=1@127.0.0.1:9192
listeners=SSL://127.0.0.1:9093
ssl.keystore.location=/broker.p12
ssl.keystore.password=hush
listener.name.ssl.ssl.key.password=hush
listener.name.ssl.max.connections=7
broker.rack=${reference}
`,
    { readFile: () => '', environment: { RACK: 'hush' } },
  );
  const entries = describeBrokerConfigs({ cluster: new FakeBroker().services.cluster, config });
  const shown = (name: string) => {
    const { value, isSensitive } = entries.find((entry) => entry.name === name)!;
    return [value, isSensitive];
  };
  expect(shown('ssl.keystore.password')).toEqual([null, true]);
  expect(shown('listener.name.ssl.ssl.key.password')).toEqual([null, true]);
  expect(shown('listener.name.ssl.max.connections')).toEqual(['7', false]);
  expect(shown('broker.rack')).toEqual([reference, false]);
  expect(JSON.stringify(entries)).not.toContain('hush');
});

test("describeGroupConfigs() lists the broker's properties as synonyms, and says when a value is clamped", () => {
  const broker = new FakeBroker();
  const { config } = parseBrokerConfig(
    'node.id=1\nlog.dirs=/d\ncontroller.quorum.voters=1@127.0.0.1:9192\ngroup.consumer.session.timeout.ms=50000',
  );
  broker.groupConfigs.set('g', new Map([['consumer.session.timeout.ms', '90000']]));
  const sessionOf = (groupId: string) =>
    describeGroupConfigs({ cluster: broker.services.cluster, config }, groupId).find(
      ({ name }) => name === 'consumer.session.timeout.ms',
    );
  expect(sessionOf('other')).toMatchObject({ value: '50000', configSource: 4 });
  expect(sessionOf('g')).toMatchObject({
    value: '90000',
    configSource: 8,
    documentation: expect.stringMatching(/^No effect: It is above .*, so 60000 applies/),
    synonyms: [
      { name: 'consumer.session.timeout.ms', value: '90000', source: 8 },
      { name: 'group.consumer.session.timeout.ms', value: '50000', source: 4 },
      { name: 'group.consumer.session.timeout.ms', value: '45000', source: 5 },
    ],
  });
});
