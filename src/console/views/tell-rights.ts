/** Describes ACLs in sentences, one for all operations that a principal is allowed or denied on a resource. */
import type { Acl } from '../../client/admin/acls.ts';
import { entryOf } from '../../std/entry-of.ts';

/** Names are kept separate from the surrounding words, because they may contain anything. */
export interface Right {
  /** Undefined for all users. */
  readonly who: string | undefined;
  readonly isDenied: boolean;
  readonly may: string;
  readonly on: string;
  readonly target: string | undefined;
  /** Undefined for any host. */
  readonly host: string | undefined;
}

/** In display order. */
const VERBS: Readonly<Record<string, string>> = {
  DESCRIBE: 'see',
  READ: 'read',
  WRITE: 'write to',
  CREATE: 'create',
  ALTER: 'change',
  DELETE: 'delete',
  DESCRIBE_CONFIGS: 'see the settings of',
  ALTER_CONFIGS: 'change the settings of',
  IDEMPOTENT_WRITE: 'write idempotently to',
  CLUSTER_ACTION: 'act as a broker of',
};
const SPECIAL_VERBS: Readonly<Record<string, string>> = {
  'GROUP READ': 'join',
  'TRANSACTIONAL_ID WRITE': 'use',
  'CLUSTER CREATE': 'create topics in',
  'CLUSTER ALTER': 'change ACLs, users and placement in',
};

export function tellRights(acls: readonly Acl[]): Right[] {
  const alike = new Map<string, { acl: Acl; operations: string[] }>();
  for (const acl of acls) {
    // Denials sort first, because they take precedence.
    const key = [acl.principal, acl.permission !== 'DENY', acl.resource, acl.name, acl.pattern, acl.host].join('\0');
    entryOf(alike, key, () => ({ acl, operations: [] })).operations.push(acl.operation);
  }
  return [...alike]
    .sort(([a], [b]) => (a < b ? -1 : 1))
    .map(([, { acl, operations }]) => ({
      who: acl.principal === 'User:*' ? undefined : acl.principal.replace(/^User:/, ''),
      isDenied: acl.permission === 'DENY',
      may: predicateOf(acl, operations),
      ...objectOf(acl),
      host: acl.host === '*' ? undefined : acl.host,
    }));
}

function predicateOf({ resource, permission }: Acl, operations: readonly string[]): string {
  const [may, and] = permission === 'DENY' ? ['may not', 'or'] : ['may', 'and'];
  if (operations.includes('ALL')) return `${may} do anything with`;
  const order = Object.keys(VERBS);
  const verbs = operations
    .toSorted((a, b) => order.indexOf(a) - order.indexOf(b))
    .map((each) => SPECIAL_VERBS[`${resource} ${each}`] ?? VERBS[each] ?? `${wordsOf(each)} for`);
  const last = verbs.pop();
  return verbs.length === 0 ? `${may} ${last}` : `${may} ${verbs.join(', ')} ${and} ${last}`;
}

function objectOf({ resource, pattern, name }: Acl): Pick<Right, 'on' | 'target'> {
  const noun = wordsOf(resource);
  if (pattern === 'PREFIXED') return { on: `${noun}s that begin with`, target: name };
  if (resource === 'CLUSTER') return { on: 'the cluster', target: undefined };
  return name === '*' ? { on: `any ${noun}`, target: undefined } : { on: `the ${noun}`, target: name };
}

function wordsOf(code: string): string {
  return code.toLowerCase().replaceAll('_', ' ');
}
