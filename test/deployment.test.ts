/** Checks the broker properties in `deploy/`. `npm run verify -- deployment` checks the files with external tools. */
import { readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { expect, test } from 'vitest';
import { parseBrokerConfig } from '../src/broker/config/parse-broker-config.ts';
import { kubernetesProperties } from './support/kubernetes-properties.ts';

const parse = (text: string, environment: Record<string, string> = {}) =>
  parseBrokerConfig(Buffer.from(text), {
    readFile: () => 'admin=kept-somewhere-else\nhttp=kept-somewhere-else',
    environment,
  });

test('the example is valid once its Raft port is protected, also with its commented-out properties', () => {
  const text = readFileSync(fileURLToPath(new URL('../deploy/broker.properties', import.meta.url)), 'utf8');
  expect(() => parse(text)).toThrow('raft.tls.mode=required, or raft.network.trusted=true');
  const { config, warnings } = parse(text.replace('#raft.network.trusted', 'raft.network.trusted'));
  expect(config['node.id']).toBe(1);
  expect(warnings).toEqual([expect.stringContaining('Listener PLAINTEXT on 0.0.0.0:9092 (PLAINTEXT) is open')]);
  const offered = text.replaceAll(/^#([a-z.]+=)/gm, '$1');
  expect(offered.match(/^[a-z.]+=/gm)!.length).toBeGreaterThan(text.match(/^[a-z.]+=/gm)!.length + 10);
  expect(parse(offered).warnings).toEqual([
    expect.stringMatching(/^Property listeners is set more than once/),
    expect.stringMatching(/^Property advertised.listeners is set more than once/),
  ]);
});

test('the Kubernetes pods have wal.dir only on request, on a volume that they claim', () => {
  const pod = { POD_INDEX: '0', POD_NAME: 'flotilla-0', POD_NAMESPACE: 'default' };
  expect(parse(kubernetesProperties(), pod).config['wal.dir']).toBeUndefined();
  const walDir = parse(kubernetesProperties().replaceAll('#wal# ', ''), pod).config['wal.dir'];
  const manifest = readFileSync(new URL('../deploy/kubernetes.yaml', import.meta.url), 'utf8');
  const [, volume, path] = /#wal# - \{ name: (\w+), mountPath: (\S+) \}/.exec(manifest)!;
  expect(walDir).toBe(`${path}/wal`);
  expect(manifest).toContain(`#wal# - metadata: { name: ${volume} }`);
});

test('the Kubernetes pods serve the schema registry on request, on a port that clients may reach', () => {
  const pod = { POD_INDEX: '0', POD_NAME: 'flotilla-0', POD_NAMESPACE: 'default' };
  const { config, warnings } = parse(kubernetesProperties().replaceAll('#registry# ', ''), pod);
  expect(warnings).toEqual([]);
  const manifest = readFileSync(new URL('../deploy/kubernetes.yaml', import.meta.url), 'utf8');
  const port = `${config['schema.registry.listener']?.port}`;
  expect(manifest.match(/(?<=#registry# .*port: )\d+/gi)).toEqual([port, port, port]);
});

test('the Kubernetes pods form one cluster under their DNS names', () => {
  const voters = ['0', '1', '2'].map((index) => {
    const { config, warnings } = parse(kubernetesProperties(), {
      POD_INDEX: index,
      POD_NAME: `flotilla-${index}`,
      POD_NAMESPACE: 'default',
    });
    expect(warnings).toEqual([]);
    expect(config['node.id']).toBe(Number(index));
    expect(config.advertised).toMatchObject([{ host: `flotilla-${index}.flotilla.default.svc`, port: 9092 }]);
    return `${index}@${config['raft.advertised.listener']?.host}:${config['raft.advertised.listener']?.port}`;
  });
  expect(kubernetesProperties()).toContain(`controller.quorum.voters=${voters.join()}\n`);
});
