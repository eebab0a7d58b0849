import { createRequire } from 'node:module';
import { expect, it } from 'vitest';
import { OPTIONAL_PACKAGES, optionalPackage } from './optional-package.ts';

const require = createRequire(import.meta.url);

it('says what to install only if a package is missing', async () => {
  const loading = Promise.resolve('./absent.cjs').then(require);
  await expect(optionalPackage('Azure storage', loading)).rejects.toThrow('run "npm install @azure/storage-blob@');
  await expect(optionalPackage('Azure storage', Promise.reject(new Error('broken')))).rejects.toThrow('broken');
});

it('names the versions that the tests use', () => {
  const { peerDependenciesMeta, devDependencies } = require('../../../package.json');
  const tested = Object.keys(peerDependenciesMeta).map((name) => `${name}@${devDependencies[name]}`);
  expect(Object.values(OPTIONAL_PACKAGES).join(' ').split(' ').sort()).toEqual(tested);
});
