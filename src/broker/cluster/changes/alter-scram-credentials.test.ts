import { describe, expect, test } from 'vitest';
import { FakeMetadataCluster } from '../../../../test/fakes/fake-metadata-cluster.ts';
import { ErrorCode } from '../../../kafka-protocol/error-codes.ts';
import { type BootstrapUser, parseBootstrapUsers } from '../../security/sasl/bootstrap-users.ts';
import type { ScramCredential } from '../../security/scram-credential.ts';
import type { ScramCredentialChanges } from './alter-scram-credentials.ts';

const ASKER = { principal: 'User:eve', clientHost: '10.0.0.1', listener: 'CLIENT' } as const;

function credential(user: string, changes: Partial<ScramCredential> = {}) {
  return { user, mechanism: 1, iterations: 4096, salt: '01', storedKey: '02', serverKey: '03', ...changes };
}

async function alter(cluster: FakeMetadataCluster, changes: Partial<ScramCredentialChanges>, asker?: typeof ASKER) {
  const change = { kind: 'alterScramCredentials', deletions: [], upsertions: [], ...changes } as const;
  const changed = await cluster.time.settle(
    cluster.broker(2).controller.change<'alterScramCredentials'>(change, { timeoutMs: 10_000, asker }),
  );
  if (changed.kind === 'failed') return changed.outcome.errorCode;
  return Object.fromEntries(changed.result.map(({ user, errorCode }) => [user, errorCode]));
}

const usersAt = (cluster: FakeMetadataCluster, id: number): string[] =>
  [...cluster.broker(id).controller.image.security.credentials.values()]
    .map(({ user, mechanism }) => `${user} ${mechanism}`)
    .sort();

describe('users', () => {
  test('are acknowledged once every live broker has them, and changed atomically per user', async () => {
    const cluster = await FakeMetadataCluster.start();
    const upsertions = [
      credential('alice'),
      credential('alice', { mechanism: 2 }),
      credential('bob'),
      credential('bob', { mechanism: 2, iterations: 4095 }),
      credential('carol'),
      credential('carol'),
      credential('*'),
    ];
    expect(await alter(cluster, { upsertions, deletions: [{ user: 'dave', mechanism: 1 }] })).toEqual({
      alice: ErrorCode.NONE,
      bob: ErrorCode.UNACCEPTABLE_CREDENTIAL,
      carol: ErrorCode.DUPLICATE_RESOURCE,
      dave: ErrorCode.RESOURCE_NOT_FOUND,
      '*': ErrorCode.UNACCEPTABLE_CREDENTIAL,
    });
    for (const id of [1, 2, 3]) expect(usersAt(cluster, id)).toEqual(['alice 1', 'alice 2']);
    expect(await alter(cluster, { deletions: [{ user: 'alice', mechanism: 1 }] })).toEqual({ alice: 0 });
    expect(usersAt(cluster, 3)).toEqual(['alice 2']);
  });

  test('keep their id after a password change, and get a new one after deletion', async () => {
    const cluster = await FakeMetadataCluster.start();
    const idOf = () => cluster.broker(3).controller.image.security.credentials.get('1 alice')!.id;
    await alter(cluster, { upsertions: [credential('alice')] });
    const first = idOf();
    await alter(cluster, { upsertions: [credential('alice', { storedKey: '04' })] });
    expect(idOf()).toBe(first);
    await alter(cluster, { deletions: [credential('alice')] });
    await alter(cluster, { upsertions: [credential('alice')] });
    expect(idOf()).not.toBe(first);
  });

  test('can be changed only with permission', async () => {
    const guarded = await FakeMetadataCluster.start({ authorizes: true });
    const upsertions = [credential('alice')];
    expect(await alter(guarded, { upsertions }, ASKER)).toEqual({ alice: ErrorCode.CLUSTER_AUTHORIZATION_FAILED });
  });

  test('are bootstrapped by the first broker that gets SASL, although the controller has none yet', async () => {
    const options: { tasks: true; firstUsers?: readonly BootstrapUser[] } = { tasks: true };
    const cluster = await FakeMetadataCluster.start(options);
    options.firstUsers = parseBootstrapUsers('SCRAM-SHA-256=[name=admin,password=a]');
    cluster.replaceStore(3, 'new');
    await cluster.time.runFor(20_000);
    expect(cluster.broker(1).controller.controllerId).not.toBe(3);
    expect(usersAt(cluster, 1)).toEqual(['admin 1']);
  });

  test('are bootstrapped from the configuration once, and stay deleted', async () => {
    const firstUsers = parseBootstrapUsers(
      'SCRAM-SHA-256=[name=admin,password="a,]"],SCRAM-SHA-512=[name=b,password=b]',
    );
    const cluster = await FakeMetadataCluster.start({ tasks: true, firstUsers });
    await cluster.time.runFor(5_000);
    expect(usersAt(cluster, 3)).toEqual(['admin 1', 'b 2']);
    const { secret } = cluster.broker(1).controller.image.security;
    expect(secret).toMatch(/^[0-9a-f]{64}$/);
    await alter(cluster, { deletions: [{ user: 'admin', mechanism: 1 }] });
    cluster.replaceStore(3, 'new');
    await cluster.time.runFor(20_000);
    expect([usersAt(cluster, 3), cluster.broker(3).controller.image.security.secret]).toEqual([['b 2'], secret]);
  });
});
