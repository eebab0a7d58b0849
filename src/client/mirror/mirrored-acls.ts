/** Follows the source's ACLs, and names what else decides about access there and cannot be copied. */
import { ErrorCode } from '../../kafka-protocol/error-codes.ts';
import { createAclsApi } from '../../kafka-protocol/messages/create-acls.ts';
import { deleteAclsApi } from '../../kafka-protocol/messages/delete-acls.ts';
import { describeClientQuotasApi } from '../../kafka-protocol/messages/describe-client-quotas.ts';
import { counted } from '../../std/counted.ts';
import { type CodedAcl, findCodedAcls, namedAcl } from '../admin/acls.ts';
import { findUsers } from '../admin/find-users.ts';
import type { KafkaClient } from '../kafka-client.ts';
import { expectNone, RequestError } from '../request-error.ts';
import { type Clusters, onSource } from './clusters.ts';

export class MirroredAcls {
  readonly #clusters: Clusters;
  /** The source's ACLs that this mirror has put into effect. One that is then deleted on the target stays deleted. */
  readonly #copied = new Map<string, CodedAcl>();

  constructor(clusters: Clusters) {
    this.#clusters = clusters;
  }

  /** Returns what the user has to look after. */
  async refresh(): Promise<string[]> {
    const { source, target } = this.#clusters;
    const [theirs, ours] = [byText(await findCodedAcls(source).catch(onSource)), byText(await findCodedAcls(target))];
    const revoked = [...this.#copied].filter(([text]) => !theirs.has(text));
    await remove(
      target,
      revoked.map(([, acl]) => acl),
    );
    for (const [text] of revoked) for (const acls of [this.#copied, ours]) acls.delete(text);
    const rejected = await this.#add([...theirs].filter(([text]) => !this.#copied.has(text)));
    const own = [...ours.keys()].filter((text) => !theirs.has(text));
    return [...rejected, ...own.map((text) => `Only this cluster has the ACL ${text}`), ...(await this.#notCopied())];
  }

  async #add(added: readonly (readonly [string, CodedAcl])[]): Promise<string[]> {
    if (added.length === 0) return [];
    const creations = added.map(([, { patternType, ...acl }]) => ({ ...acl, resourcePatternType: patternType }));
    const { results } = await this.#clusters.target.ask({ api: createAclsApi, body: { creations } });
    return results.flatMap(({ errorCode, errorMessage }, at) => {
      const [text, acl] = added[at]!;
      if (errorCode !== ErrorCode.NONE)
        return new RequestError(`The ACL ${text} is not copied`, errorCode, errorMessage).message;
      this.#copied.set(text, acl);
      return [];
    });
  }

  async #notCopied(): Promise<string[]> {
    const { source, target } = this.#clusters;
    const known = new Set((await findUsers(target)).map(({ user }) => user));
    const missing = new Set((await findUsers(source).catch(onSource)).map(({ user }) => user)).difference(known);
    const quotas = await quotaCount(source).catch(onSource);
    return [
      ...Array.from(
        missing,
        (user) => `The password of user ${user} cannot be read. Create it here with flotilla users create`,
      ),
      ...(quotas > (await quotaCount(target))
        ? [`The source has ${counted(quotas, 'quota')}, and quotas are not copied`]
        : []),
    ];
  }
}

function byText(acls: readonly CodedAcl[]): Map<string, CodedAcl> {
  return new Map(acls.map((acl) => [JSON.stringify(namedAcl(acl)), acl]));
}

async function remove(target: KafkaClient, acls: readonly CodedAcl[]): Promise<void> {
  if (acls.length === 0) return;
  const filters = acls.map(
    ({ resourceType, resourceName, patternType, principal, host, operation, permissionType }) => ({
      resourceTypeFilter: resourceType,
      resourceNameFilter: resourceName,
      patternTypeFilter: patternType,
      principalFilter: principal,
      hostFilter: host,
      operation,
      permissionType,
    }),
  );
  const { filterResults } = await target.ask({ api: deleteAclsApi, body: { filters } });
  for (const { errorCode, errorMessage } of filterResults) expectNone('A revoked ACL', errorCode, errorMessage);
}

async function quotaCount(client: KafkaClient): Promise<number> {
  const { errorCode, errorMessage, entries } = await client.ask({
    api: describeClientQuotasApi,
    body: { components: [], strict: false },
  });
  expectNone('Quotas', errorCode, errorMessage);
  return entries?.length ?? 0;
}
