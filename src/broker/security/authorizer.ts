/**
 * Authorizes by the ACLs in the metadata, like Kafka's `StandardAuthorizer`. Super users may do anything. Otherwise
 * DENY overrides ALLOW, and the default is to deny, subject to allow.everyone.if.no.acl.found.
 *
 * Results are cached per client and name until any ACL changes, which a pointer comparison detects. The caches are
 * bounded, because clients choose the names.
 */
import { CLUSTER_NAME } from '../../kafka-protocol/acl-codes.ts';
import { forEachInSteps, type Steps } from '../../std/steps.ts';
import { type Acl, ANY_HOST, EVERYBODY } from './acl.ts';
import { AclRules, allowedBy } from './acl-rules.ts';
import { isWithin, parseAddress, parseAddressRange } from './ip-address.ts';
import type { Principal } from './principal.ts';
import type { Right } from './rights.ts';

const CLIENTS_KEPT_MAX = 10_000;
const NAMES_KEPT_MAX = 4096;
const KEPT_NAME_LENGTH_MAX = 256;
const EVERY_OPERATION = 0xffff;

export interface Client {
  readonly principal: Principal;
  /** Address without the port. */
  readonly clientHost: string;
  readonly listener: string;
}

export interface ClientRights {
  /** `name` is the resource name, omitted for the cluster. */
  has(right: Right, name?: string): boolean;
  /** Whether the client has the permission on any resource of its type. */
  hasSomewhere(right: Right): boolean;
  /** A bit for each operation that is allowed. */
  operationsOn(resourceType: number, name: string): number;
}

export interface Authorizer {
  /** If false, every client has full access. */
  readonly isEnabled: boolean;
  /** Do not keep the result: it is stale after any ACL change. */
  rightsOf(client: Client): ClientRights;
  /** A super user needs no ACLs, here or on the controller. */
  isSuperUser(client: Client): boolean;
  /** Indexes some new ACLs, and returns whether more are left. {@link rightsOf} indexes all that are left at once. */
  indexSome?(): boolean;
}

export const EVERY_RIGHT: ClientRights = {
  has: () => true,
  hasSomewhere: () => true,
  operationsOn: () => EVERY_OPERATION,
};

/** Without authorizer.class.name. */
export const NO_AUTHORIZER: Authorizer = {
  isEnabled: false,
  rightsOf: () => EVERY_RIGHT,
  isSuperUser: () => true,
};

/** An immutable map of ACLs (`PersistentMap`). */
export interface AclMap {
  /** Decodes the ACLs, which would otherwise happen at once when they are first read. */
  load(): Steps;
  get(key: string): Acl | undefined;
  keys(): Iterable<string>;
  values(): Iterable<Acl>;
  /** Includes at least every key that was added or removed. */
  changedSince(previous: AclMap): Iterable<string>;
}

export interface AclAuthorizerOptions {
  /** Returns the current ACLs. */
  acls(): AclMap;
  readonly superUsers: ReadonlySet<string>;
  /** The listeners on which `superUsers` applies; undefined: all. */
  readonly superUserListeners: ReadonlySet<string> | undefined;
  /** allow.everyone.if.no.acl.found */
  readonly allowsIfNoAcl: boolean;
}

export class AclAuthorizer implements Authorizer {
  readonly isEnabled = true;
  readonly #options: AclAuthorizerOptions;
  #acls: AclMap | undefined;
  readonly #byPrincipal = new Map<string, Map<string, Acl>>();
  /** The remaining steps of an update of `#byPrincipal`. */
  #following: Steps | undefined;
  /** The ACLs of all principals, built lazily. */
  #allRules: AclRules | undefined;
  /** Principal → address → permissions. */
  #clients = new Map<string, Map<string, AclRights>>();
  #clientCount = 0;
  #lastPrincipal: string | undefined;
  #lastHost: string | undefined;
  #lastListener: string | undefined;
  #last: ClientRights = EVERY_RIGHT;

  constructor(options: AclAuthorizerOptions) {
    this.#options = options;
  }

  isSuperUser({ principal, listener }: Client): boolean {
    const { superUsers, superUserListeners } = this.#options;
    return superUsers.has(principal) && (superUserListeners === undefined || superUserListeners.has(listener));
  }

  indexSome(): boolean {
    const acls = this.#options.acls();
    if (this.#following === undefined && acls === this.#acls) return false;
    this.#following ??= this.#follow(acls);
    if (!this.#following.next().done) return true;
    this.#following = undefined;
    return acls !== this.#acls;
  }

  rightsOf(client: Client): ClientRights {
    while (this.indexSome());
    const { principal, clientHost, listener } = client;
    if (principal === this.#lastPrincipal && clientHost === this.#lastHost && listener === this.#lastListener) {
      return this.#last;
    }
    this.#last = this.isSuperUser(client) ? EVERY_RIGHT : this.#rightsAt(principal, clientHost);
    this.#lastPrincipal = principal;
    this.#lastHost = clientHost;
    this.#lastListener = listener;
    return this.#last;
  }

  /** Updates the index and clears the caches. */
  *#follow(acls: AclMap): Steps {
    yield* acls.load();
    const previous = this.#acls;
    yield* forEachInSteps(previous === undefined ? acls.keys() : acls.changedSince(previous), (key) => {
      const old = previous?.get(key);
      if (old !== undefined) this.#byPrincipal.get(old.principal)?.delete(key);
      const acl = acls.get(key);
      if (acl === undefined) return;
      const own = this.#byPrincipal.get(acl.principal);
      if (own === undefined) this.#byPrincipal.set(acl.principal, new Map([[key, acl]]));
      else own.set(key, acl);
    });
    this.#acls = acls;
    this.#allRules = undefined;
    this.#forgetClients();
  }

  #forgetClients(): void {
    this.#clients = new Map();
    this.#clientCount = 0;
    this.#lastPrincipal = undefined;
  }

  #rightsAt(principal: string, clientHost: string): ClientRights {
    let hosts = this.#clients.get(principal);
    const known = hosts?.get(clientHost);
    if (known !== undefined) return known;
    if (this.#clientCount >= CLIENTS_KEPT_MAX) {
      this.#forgetClients();
      hosts = undefined;
    }
    const address = parseAddress(clientHost);
    const own = [principal, EVERYBODY].flatMap((name) => [...(this.#byPrincipal.get(name)?.values() ?? [])]);
    const rules = new AclRules(own.filter(({ host }) => isHost(host, address)));
    const rights = new AclRights(rules, (resourceType, name) => this.#isUnnamed(resourceType, name));
    if (hosts === undefined) {
      hosts = new Map();
      this.#clients.set(principal, hosts);
    }
    hosts.set(clientHost, rights);
    this.#clientCount++;
    return rights;
  }

  /** Whether allow.everyone.if.no.acl.found applies: it is on, and no principal's ACL matches the name. */
  #isUnnamed(resourceType: number, name: string): boolean {
    if (!this.#options.allowsIfNoAcl) return false;
    this.#allRules ??= new AclRules(this.#acls!.values());
    return this.#allRules.effectOn(resourceType, name) === 0;
  }
}

/** The permissions of one principal at one address. */
class AclRights implements ClientRights {
  readonly #rules: AclRules;
  readonly #isUnnamed: (resourceType: number, name: string) => boolean;
  /** Cache: resource type → name → allowed operations. */
  readonly #kept: (Map<string, number> | undefined)[] = [];

  constructor(rules: AclRules, isUnnamed: (resourceType: number, name: string) => boolean) {
    this.#rules = rules;
    this.#isUnnamed = isUnnamed;
  }

  has({ resourceType, operation }: Right, name = CLUSTER_NAME): boolean {
    return (this.operationsOn(resourceType, name) & (1 << operation)) !== 0;
  }

  hasSomewhere(right: Right): boolean {
    // An arbitrary name covers wildcard ACLs and allow.everyone.if.no.acl.found.
    return this.has(right, 'hardcode') || this.#rules.allowsSomewhere(right.resourceType, right.operation);
  }

  operationsOn(resourceType: number, name: string): number {
    const kept = this.#kept[resourceType];
    const known = kept?.get(name);
    if (known !== undefined) return known;
    const effect = this.#rules.effectOn(resourceType, name);
    const operations = effect === 0 && this.#isUnnamed(resourceType, name) ? EVERY_OPERATION : allowedBy(effect);
    if (name.length > KEPT_NAME_LENGTH_MAX) return operations;
    if (kept !== undefined && kept.size < NAMES_KEPT_MAX) kept.set(name, operations);
    else this.#kept[resourceType] = new Map([[name, operations]]);
    return operations;
  }
}

function isHost(host: string, address: bigint | undefined): boolean {
  if (host === ANY_HOST) return true;
  const range = parseAddressRange(host);
  return range !== undefined && address !== undefined && isWithin(address, range);
}
