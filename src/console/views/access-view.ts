import { findAcls } from '../../client/admin/acls.ts';
import { findUsers } from '../../client/admin/find-users.ts';
import { describeConfigs } from '../../client/configs.ts';
import type { KafkaClient } from '../../client/kafka-client.ts';
import { expectNone, RequestError } from '../../client/request-error.ts';
import { ErrorCode } from '../../kafka-protocol/error-codes.ts';
import { describeClientQuotasApi } from '../../kafka-protocol/messages/describe-client-quotas.ts';
import { entryOf } from '../../std/entry-of.ts';
import { isLoopback } from '../../std/is-loopback.ts';
import { sizeText } from '../../std/size-text.ts';
import { MINUTE_MS, short } from '../format.ts';
import type { ClusterWatch } from '../watch/cluster-watch.ts';
import { LatestAnswer } from '../watch/latest-answer.ts';
import { tellRights } from './tell-rights.ts';
import type { ViewContext } from './view.ts';

type AccessData = Awaited<ReturnType<typeof readAccess>>;

const LIMITS: Readonly<Record<string, (value: number) => string>> = {
  producer_byte_rate: (value) => `writes ${sizeText(value)}/s`,
  consumer_byte_rate: (value) => `reads ${sizeText(value)}/s`,
  request_percentage: (value) => `uses ${short(value)} % of a thread's time`,
  controller_mutation_rate: (value) => `creates or deletes ${short(value)} partitions/s`,
  connection_creation_rate: (value) => `opens ${short(value)} connections/s`,
};
const ENTITIES: Readonly<Record<string, string>> = { 'client-id': 'client', ip: 'address' };

const LISTENER_HOST = /:\/\/\[?(.*?)\]?:\d+\s*$/;

const answers = new WeakMap<ClusterWatch, LatestAnswer<AccessData>>();

export async function accessView(context: ViewContext): Promise<AccessData> {
  const latest = entryOf(answers, context.watch, () => new LatestAnswer<AccessData>());
  // Poll less often after a denial, because each one adds a line to the brokers' audit log.
  const wasRefused = Object.values(latest.answer ?? {}).includes(undefined);
  await latest.renew(context, wasRefused ? MINUTE_MS : 0, () => readAccess(context));
  if (latest.error !== undefined && context.watch.outage === undefined) throw latest.error;
  return latest.answer ?? readAccess(context);
}

/** A part is undefined if this user may not see it. */
async function readAccess({ client }: ViewContext) {
  // This also finds a responsive broker for the requests below.
  const { controllerId, brokers } = await client.metadata([]);
  const [rights, users, quotas, rules] = await Promise.all([
    rightsIn(client).catch(unlessForbidden),
    usersIn(client).catch(unlessForbidden),
    quotasIn(client).catch(unlessForbidden),
    rulesOf(client, controllerId < 0 ? brokers[0]?.nodeId : controllerId).catch(unlessForbidden),
  ]);
  return { rights, users, quotas, rules };
}

function unlessForbidden(error: unknown): undefined {
  if (!(error instanceof RequestError && error.code === ErrorCode.CLUSTER_AUTHORIZATION_FAILED)) throw error;
}

/** Null if the cluster has no authorizer. */
async function rightsIn(client: KafkaClient) {
  try {
    return tellRights(await findAcls(client));
  } catch (error) {
    if (error instanceof RequestError && error.code === ErrorCode.SECURITY_DISABLED) return null;
    throw error;
  }
}

async function usersIn(client: KafkaClient) {
  const users = new Map<string, string[]>();
  for (const { user, mechanism } of await findUsers(client)) entryOf(users, user, () => []).push(mechanism);
  return [...users].map(([name, mechanisms]) => ({ name, mechanisms })).sort((a, b) => (a.name < b.name ? -1 : 1));
}

async function quotasIn(client: KafkaClient) {
  const described = await client.ask({ api: describeClientQuotasApi, body: { components: [], strict: false } });
  expectNone('Quotas', described.errorCode, described.errorMessage);
  return (described.entries ?? []).map(({ entity, values }) => ({
    /** A null name is the default for entities without their own quota. */
    who: entity.map(({ entityType, entityName }) => ({ kind: ENTITIES[entityType] ?? entityType, name: entityName })),
    limits: values.map(({ key, value }) => LIMITS[key]?.(value) ?? `${key} ${value}`).join(', '),
  }));
}

/** The settings that limit access. Apache Kafka does not reveal those of its authorizer. */
async function rulesOf(client: KafkaClient, broker: number | undefined) {
  const configs = await describeConfigs(client, { kind: 'broker', name: `${broker ?? ''}` });
  const [superUsers, openness, listeners] = ['super.users', 'allow.everyone.if.no.acl.found', 'listeners'].map(
    (wanted) => configs.find(({ name }) => name === wanted),
  );
  return {
    superUsers: (superUsers?.value ?? '').split(';').flatMap((each) => each.trim().replace(/^User:/, '') || []),
    isOpenWithoutAcl: openness?.value === null ? undefined : openness?.value === 'true',
    isOnLoopback: listeners?.value?.split(',').every((each) => isLoopback(LISTENER_HOST.exec(each)?.[1] ?? '')),
  };
}
