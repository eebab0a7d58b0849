import { afterEach, beforeEach, expect, it } from 'vitest';
import { FakeRestCatalog } from '../../../test/fakes/fake-rest-catalog.ts';
import { parseBrokerConfig } from '../../broker/config/parse-broker-config.ts';
import { openCatalog } from './open-catalog.ts';

let server: FakeRestCatalog;
beforeEach(async () => {
  server = await FakeRestCatalog.start('s3://lake/tables');
});
afterEach(() => server.stop());

/** Nothing of the machine that the test runs on. */
const surroundings = { environment: { HOME: '/nowhere' } };

async function firstRequest(...properties: string[]) {
  const lines = ['node.id=1', 'controller.quorum.voters=1@127.0.0.1:9192', 'log.dirs=/data', ...properties];
  const { config } = parseBrokerConfig([...lines, `iceberg.catalog.uri=${server.uri}/`].join('\n'));
  const catalog = await openCatalog(config, config['iceberg.catalog.uri']!, surroundings);
  await catalog.load({ namespace: ['kafka'], name: 'events' }, 'refs');
  return server.requests[0]!;
}

it('signs requests for an AWS service', async () => {
  const { url, authorization } = await firstRequest(
    'iceberg.catalog.warehouse=arn:aws:s3tables:eu-west-1:1:bucket/lake',
    'iceberg.catalog.rest.sigv4-enabled=true',
    'iceberg.catalog.rest.signing-name=s3tables',
    's3.region=eu-west-1',
    's3.access-key-id=KEY',
    's3.secret-access-key=hush',
  );
  expect(url).toBe('/catalog/v1/config?warehouse=arn%3Aaws%3As3tables%3Aeu-west-1%3A1%3Abucket%2Flake');
  expect(authorization).toMatch(/^AWS4-HMAC-SHA256 Credential=KEY\/\d{8}\/eu-west-1\/s3tables\/aws4_request/);
});

it('sends a bearer token only if one is configured', async () => {
  expect((await firstRequest('iceberg.catalog.token=pass')).authorization).toBe('Bearer pass');
  server.requests.length = 0;
  expect((await firstRequest()).authorization).toBeUndefined();
});

it('names the missing signing property', async () => {
  const properties = ['iceberg.catalog.rest.sigv4-enabled=true', 's3.access-key-id=KEY', 's3.secret-access-key=hush'];
  await expect(firstRequest(...properties)).rejects.toThrow('iceberg.catalog.rest.signing-region is missing');
});
