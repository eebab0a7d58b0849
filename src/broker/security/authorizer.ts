/**
 * Who may do what, by the ACLs in the cluster's metadata (`StandardAuthorizer`).
 *
 * The rule: super users may do everything. Else one ACL that denies outweighs all that allow, and without one that allows nothing is, except where no ACL of anybody fits the name and the configuration
 * allows that to everyone.
 *
 * What a client may do is worked out once for each name and kept until any ACL changes, which is one comparison of pointers. Names are the clients' choice, so what is kept has a limit.
 */
import { CLUSTER_NAME } from '../../kafka-protocol/acl-codes.ts';
import { type Acl, ANY_HOST, EVERYBODY } from './acl.ts';
import { AclRules, allowedBy } from './acl-rules.ts';
import { isWithin, parseAddress, parseAddressRange } from './ip-address.ts';
import type { Principal } from './principal.ts';
import type { Right } from './rights.ts';

const CLIENTS_KEPT_MAX = 10_000;
const NAMES_KEPT_MAX = 4096;
const KEPT_NAME_LENGTH_MAX = 256;
const EVERY_OPERATION = 0xffff;

/** A client, as far as ACLs know it. */
export interface Client {
  readonly principal: Principal;
  /** Address without the port. */
  readonly clientHost: string;
  /** Name of the listener that it came through. */
  readonly listener: string;
}

export interface ClientRights {
  /** `name`: of the resource; the cluster has none. */
  has(right: Right, name?: string): boolean;
  /** Whether it has the right on any resource of the type at all. */
  hasSomewhere(right: Right): boolean;
  /** A bit for each operation that is allowed. */
  operationsOn(resourceType: number, name: string): number;
}

export interface Authorizer {
  /** False: there are no ACLs, and everybody may do everything. */
  readonly isEnabled: boolean;
  /** Ask for them each time: they end with the next change of an ACL. */
  rightsOf(client: Client): ClientRights;
  /** Such a client needs no ACL, here or on the broker that leads the metadata. */
  isSuperUser(client: Client): boolean;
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

/** ACLs by a key of their own; an object that is never changed (`PersistentMap`). */
export interface AclMap {
  get(key: string): Acl | undefined;
  keys(): Iterable<string>;
  values(): Iterable<Acl>;
  /** Keys that only one of both has, at least. */
  changedSince(previous: AclMap): Iterable<string>;
}

export interface AclAuthorizerOptions {
  /** The newest. */
  acls(): AclMap;
  readonly superUsers: ReadonlySet<string>;
  /** Listeners on which super users are any; undefined: all. */
  readonly superUserListeners: ReadonlySet<string> | undefined;
  /** allow.everyone.if.no.acl.found */
  readonly allowsUnnamed: boolean;
}

export class AclAuthorizer implements Authorizer {
  readonly isEnabled = true;
  readonly #options: AclAuthorizerOptions;
  #acls: AclMap | undefined;
  readonly #byPrincipal = new Map<string, Map<string, Acl>>();
  /** Of everybody; made when it is needed. */
  #everybodys: AclRules | undefined;
  /** By address, by principal. */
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

  rightsOf(client: Client): ClientRights {
    const acls = this.#options.acls();
    if (acls !== this.#acls) this.#follow(acls);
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

  /** Any ACL changed, or it is the first call. */
  #follow(acls: AclMap): void {
    const previous = this.#acls;
    for (const key of previous === undefined ? acls.keys() : acls.changedSince(previous)) {
      const old = previous?.get(key);
      if (old !== undefined) this.#byPrincipal.get(old.principal)?.delete(key);
      const acl = acls.get(key);
      if (acl === undefined) continue;
      const own = this.#byPrincipal.get(acl.principal);
      if (own === undefined) this.#byPrincipal.set(acl.principal, new Map([[key, acl]]));
      else own.set(key, acl);
    }
    this.#acls = acls;
    this.#everybodys = undefined;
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

  /** No ACL of anybody fits the name, and then everybody may do everything with it. */
  #isUnnamed(resourceType: number, name: string): boolean {
    if (!this.#options.allowsUnnamed) return false;
    this.#everybodys ??= new AclRules(this.#acls!.values());
    return this.#everybodys.effectOn(resourceType, name) === 0;
  }
}

/** Of one principal at one address. */
class AclRights implements ClientRights {
  readonly #rules: AclRules;
  readonly #isUnnamed: (resourceType: number, name: string) => boolean;
  /** Allowed operations by name, by resource type. */
  readonly #kept: (Map<string, number> | undefined)[] = [];

  constructor(rules: AclRules, isUnnamed: (resourceType: number, name: string) => boolean) {
    this.#rules = rules;
    this.#isUnnamed = isUnnamed;
  }

  has({ resourceType, operation }: Right, name = CLUSTER_NAME): boolean {
    return (this.operationsOn(resourceType, name) & (1 << operation)) !== 0;
  }

  hasSomewhere(right: Right): boolean {
    // A name that no ACL is about: allowed if all names are, or if it needs no ACL.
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
