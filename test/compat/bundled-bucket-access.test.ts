import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it, onTestFinished, vi } from 'vitest';
import { FakeProxy } from '../fakes/fake-proxy.ts';
import { FAKE_BUCKET, FAKE_KEYS, FakeS3 } from '../fakes/fake-s3.ts';
import { bareEnvironment } from '../support/bare-environment.ts';
import { ScriptCluster } from '../support/script-cluster.ts';

it('the bundled broker backs up through a proxy, with a profile, into a bucket with a strict policy', async () => {
  const [cluster, bucket, proxy] = await Promise.all([ScriptCluster.create(), FakeS3.start(), FakeProxy.start()]);
  onTestFinished(async () => {
    await cluster.close();
    vi.unstubAllEnvs();
    await Promise.all([bucket.close(), proxy.close()]);
  });
  bucket.forbidsDeletes = true;
  bucket.demandedEncryption = { 'x-amz-server-side-encryption': 'aws:kms' };
  const [keys, config] = [join(cluster.directory, 'keys.json'), join(cluster.directory, 'aws-config')];
  const { accessKeyId, secretAccessKey } = FAKE_KEYS;
  writeFileSync(keys, JSON.stringify({ Version: 1, AccessKeyId: accessKeyId, SecretAccessKey: secretAccessKey }));
  writeFileSync(config, `[default]\ncredential_process=cat ${keys}\n`);
  bareEnvironment(cluster.directory, { AWS_CONFIG_FILE: config, HTTP_PROXY: proxy.url });
  const properties = [
    `remote.storage.url=s3://${FAKE_BUCKET}/prod`,
    `s3.endpoint=${bucket.endpoint}`,
    's3.sse.type=kms',
  ];
  await cluster.command('start', '--no-console', '--nodes', '1', ...properties);

  expect(await cluster.flotilla(['backup', 'now'])).toMatchObject({ code: 0 });
  expect([...bucket.objects.keys()].filter((key) => key.includes('/points/')).length).toBeGreaterThan(1);
  expect(proxy.requests.length).toBeGreaterThanOrEqual(bucket.requests.length);
});
