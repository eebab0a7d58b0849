import { expect, it } from 'vitest';
import { bucketAddress } from './bucket-address.ts';

it('puts the bucket before the host or into the path', () => {
  const summary = (options: { bucket?: string; region?: string; endpoint?: string; pathStyle?: boolean }): string => {
    const { origin, host, path } = bucketAddress({ bucket: 'lake', region: 'eu-central-1', ...options });
    return `${origin.protocol}//${origin.hostname}:${origin.port ?? ''} ${host} ${path}`;
  };
  expect(summary({})).toBe('https://lake.s3.eu-central-1.amazonaws.com: lake.s3.eu-central-1.amazonaws.com ');
  expect(summary({ pathStyle: true })).toBe(
    'https://s3.eu-central-1.amazonaws.com: s3.eu-central-1.amazonaws.com /lake',
  );
  expect(summary({ bucket: 'my.lake' })).toContain(' /my.lake');
  expect(summary({ region: 'cn-north-1' })).toContain('lake.s3.cn-north-1.amazonaws.com.cn');
  expect(summary({ region: 'eusc-de-east-1' })).toContain('lake.s3.eusc-de-east-1.amazonaws.eu');
  expect(summary({ endpoint: 'http://minio:9000/' })).toBe('http://minio:9000 minio:9000 /lake');
  expect(summary({ endpoint: 'https://host/storage/s3' })).toBe('https://host: host /storage/s3/lake');
  expect(summary({ endpoint: 'http://[::1]:9000' })).toBe('http://::1:9000 [::1]:9000 /lake');
  expect(summary({ endpoint: 'https://r2.test', pathStyle: false })).toBe('https://lake.r2.test: lake.r2.test ');
});

it('names the invalid setting without revealing a password', () => {
  const of = (endpoint: string) => () => bucketAddress({ bucket: 'lake', region: 'x', endpoint });
  expect(of('minio:9000')).toThrow('s3.endpoint is not a valid server URL. Allowed: http://HOST:PORT');
  expect(of('http://me:hidden@minio')).toThrow(/^(?!.*hidden).*s3\.endpoint/);
  expect(() => bucketAddress({ bucket: 'a/b', region: 'x' })).toThrow('Invalid bucket name: "a/b"');
  expect(() => bucketAddress({ bucket: 'lake', region: 'evil.test/' })).toThrow('s3.region');
});
