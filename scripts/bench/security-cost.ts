/** `tsx scripts/bench/security-cost.ts`: the CPU time of one ACL check and one quota check. */

import { PersistentMap } from '../../src/broker/cluster/metadata/persistent-map.ts';
import { ClientThrottle } from '../../src/broker/network/client-throttle.ts';
import type { InFlightRequest } from '../../src/broker/network/in-flight-request.ts';
import { type Acl, aclKey } from '../../src/broker/security/acl.ts';
import { AclAuthorizer, type Client } from '../../src/broker/security/authorizer.ts';
import { type ClientQuota, type QuotaEntity, quotaKey } from '../../src/broker/security/client-quota.ts';
import { ClientQuotas } from '../../src/broker/security/client-quotas.ts';
import { TOPIC } from '../../src/broker/security/rights.ts';

const TOPICS = 100;
const ROUNDS = 100_000;

function aclsOf(count: number): PersistentMap<string, Acl> {
  const acls = Array.from({ length: count }, (_, i): Acl => {
    const principal = `User:${i % 100}`;
    return {
      resourceType: 2,
      patternType: 3 + (i % 2),
      name: `topic-${i}`,
      principal,
      host: '*',
      operation: 3,
      permission: 3,
    };
  });
  return PersistentMap.from(acls.map((acl) => [aclKey(acl), acl]));
}

/** Uses the fastest round, because the others include noise. */
function nanosecondsEach(count: number, ask: () => void): number {
  const rounds = Array.from({ length: 10 }, () => {
    const start = process.hrtime.bigint();
    ask();
    return Number(process.hrtime.bigint() - start) / count;
  });
  return Math.min(...rounds);
}

for (const count of [10, 10_000]) {
  const acls = aclsOf(count);
  const authorizer = new AclAuthorizer({
    acls: () => acls,
    superUsers: new Set(['User:admin']),
    superUserListeners: undefined,
    allowsIfNoAcl: false,
  });
  const clients = [1, 2].map((user): Client => ({ principal: `User:${user}`, clientHost: '10.0.0.1', listener: 'A' }));
  // As in real requests, equal names are distinct string objects.
  const requests = Array.from({ length: ROUNDS / 10 }, (_, round) =>
    Array.from({ length: 10 }, (_, i) => Buffer.from(`topic-${(round * 10 + i) % TOPICS}`).toString()),
  );
  let allowed = 0;
  const each = nanosecondsEach(ROUNDS, () => {
    for (let round = 0; round < requests.length; round++) {
      const client = clients[round & 1]!;
      for (const name of requests[round]!) if (authorizer.rightsOf(client).has(TOPIC.read, name)) allowed++;
    }
  });
  console.log(`${count} ACLs: ${each.toFixed(1)} ns a topic (${allowed} allowed)`);
}

const ENTITY: QuotaEntity = [['user', null]];
for (const isSet of [false, true]) {
  const limits = ['producer_byte_rate', 'request_percentage'].map((key) => [key, 1e12] as const);
  const quotas = new Map<string, ClientQuota>(isSet ? [[quotaKey(ENTITY), { entity: ENTITY, limits }]] : []);
  const throttle = new ClientThrottle(
    new ClientQuotas({ quotas: () => quotas, clock: { monotonicMs: () => performance.now() }, burstMs: 10_000 }),
  );
  const requests = Array.from({ length: ROUNDS }, () => {
    const clientId = Buffer.from('producer-1').toString();
    const handler = { api: { key: 0 } };
    const request = { principal: 'User:1', clientId, waitMs: 0, handlingMs: 0.01, sizeBytes: 1000, handler };
    return request as unknown as InFlightRequest;
  });
  let waits = 0;
  const each = nanosecondsEach(ROUNDS, () => {
    for (let i = 0; i < ROUNDS; i++) {
      if (throttle.charge(requests[i]!, 100, i / 1000) !== undefined) waits++;
    }
  });
  console.log(`${isSet ? 'With' : 'Without'} quotas: ${each.toFixed(1)} ns a request (${waits} waits)`);
}
