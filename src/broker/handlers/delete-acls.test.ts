import { expect, test, vi } from 'vitest';
import { FakeBroker } from '../../../test/fakes/fake-broker.ts';
import { ANY } from '../../kafka-protocol/acl-codes.ts';
import { HIGHEST_FEATURE_LEVEL } from '../../std/feature-level.ts';
import { deleteAclsHandler } from './delete-acls.ts';

test('a DeleteAcls that matches nothing, as a retry does, is audited with its filters', async () => {
  const broker = new FakeBroker('authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer');
  broker.featureLevel = HIGHEST_FEATURE_LEVEL;
  const changed = vi.spyOn(broker.services.audit, 'changed');
  const filter = {
    resourceTypeFilter: ANY,
    resourceNameFilter: 'orders',
    patternTypeFilter: ANY,
    principalFilter: null,
    hostFilter: null,
    operation: ANY,
    permissionType: ANY,
  };
  await deleteAclsHandler(broker.services).handle({ filters: [filter] } as never, broker.context(3));
  expect(changed.mock.calls.map(([, ...line]) => line)).toMatchObject([
    ['acls', { removed: [], filters: [{ name: 'orders' }] }],
  ]);
});
