/**
 * The users that a seed draws for a cluster with an authorizer. Connections carry their principal without SASL or TLS.
 */
import type { Draw } from './draw.ts';

export interface UsersPlan {
  /** The workload's clients need ACLs. Otherwise they are super users. */
  readonly isStrict: boolean;
  /** The produce and fetch quota that all clients share on each broker, in bytes per second. */
  readonly quota: number | undefined;
}

export const WORKLOAD_USER = 'workload';
export const ADMIN_USER = 'admin';
const SHARE = 0.25;

export function drawUsers(
  draw: Draw,
  { isHealthyAtFirst, largeRecordBytes }: { isHealthyAtFirst: boolean; largeRecordBytes: number },
): UsersPlan | undefined {
  const isStrict = draw('users.isStrict').chance(0.7);
  // A large record exceeds the burst allowance, but is not throttled for too long.
  const quota = draw('users.quota').pick([
    undefined,
    undefined,
    5_000 + largeRecordBytes / 15,
    30_000 + largeRecordBytes / 15,
  ]);
  // The ACLs are made before anything else, and a broker that is cut off then does not have them.
  return draw('users').chance(SHARE)
    ? { isStrict: isStrict && isHealthyAtFirst, quota: quota && Math.round(quota) }
    : undefined;
}

export function userProperties({ isStrict }: UsersPlan, address: string): Readonly<Record<string, string>> {
  const superUsers = [ADMIN_USER, ...(isStrict ? [] : [WORKLOAD_USER])];
  return {
    listeners: `SSL://${address}`,
    'ssl.keystore.location': 'simulated.pem',
    'ssl.truststore.location': 'simulated.pem',
    'ssl.client.auth': 'required',
    'ssl.principal.mapping.rules': 'RULE:^CN=(.*)$/$1/',
    'tls.handshakes.per.second.max': '100000',
    'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
    'super.users': superUsers.map((user) => `User:${user}`).join(';'),
  };
}
