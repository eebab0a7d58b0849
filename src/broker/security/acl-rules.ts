/**
 * ACLs indexed by resource. An effect is a bit mask of allowed operations (low 16 bits) and denied operations (high 16
 * bits), so the effects of all matching ACLs combine with bitwise OR.
 */
import { OPERATION, PATTERN_TYPE, PERMISSION } from '../../kafka-protocol/acl-codes.ts';
import { type Acl, ANY_NAME } from './acl.ts';

const DENIED = 16;
const EVERY_OPERATION = 0xffff;
const { read, write, delete: remove, alter, describe, alterConfigs, describeConfigs, all } = OPERATION;
const IMPLY_DESCRIBE = (1 << read) | (1 << write) | (1 << remove) | (1 << alter);

interface TypeRules {
  everyName: number;
  readonly literal: Map<string, number>;
  readonly prefixed: Map<string, number>;
  /** A lookup costs one probe per distinct prefix length, however many ACLs there are. */
  readonly prefixLengths: Set<number>;
}

export class AclRules {
  readonly #types = new Map<number, TypeRules>();

  constructor(acls: Iterable<Acl>) {
    for (const acl of acls) this.#add(acl);
  }

  /** The combined effect of all matching ACLs; 0 if none matches. */
  effectOn(resourceType: number, name: string): number {
    const rules = this.#types.get(resourceType);
    if (rules === undefined) return 0;
    return rules.everyName | (rules.literal.get(name) ?? 0) | prefixEffect(rules, name);
  }

  /** Whether the operation is allowed on at least one possible name. */
  allowsSomewhere(resourceType: number, operation: number): boolean {
    const rules = this.#types.get(resourceType);
    if (rules === undefined) return false;
    const isAllowed = (effect: number): boolean => isIn(allowedBy(effect), operation);
    const isDenied = (effect: number): boolean => isIn(deniedBy(effect), operation);
    if (isDenied(rules.everyName)) return false;
    if (isAllowed(rules.everyName)) return true;
    for (const name of rules.literal.keys()) if (isAllowed(this.effectOn(resourceType, name))) return true;
    for (const [prefix, effect] of rules.prefixed) {
      // Denying a longer prefix or a literal name still leaves other names allowed.
      if (isAllowed(effect & EVERY_OPERATION) && !isDenied(prefixEffect(rules, prefix))) return true;
    }
    return false;
  }

  #add({ resourceType, patternType, name, operation, permission }: Acl): void {
    let rules = this.#types.get(resourceType);
    if (rules === undefined) {
      rules = { everyName: 0, literal: new Map(), prefixed: new Map(), prefixLengths: new Set() };
      this.#types.set(resourceType, rules);
    }
    const effect = permission === PERMISSION.deny ? 1 << (operation + DENIED) : 1 << operation;
    if (patternType === PATTERN_TYPE.prefixed) {
      rules.prefixed.set(name, (rules.prefixed.get(name) ?? 0) | effect);
      rules.prefixLengths.add(name.length);
    } else if (name === ANY_NAME) {
      rules.everyName |= effect;
    } else {
      rules.literal.set(name, (rules.literal.get(name) ?? 0) | effect);
    }
  }
}

/** The allowed operations as a bit mask. DENY overrides ALLOW. */
export function allowedBy(effect: number): number {
  let allowed = effect & EVERY_OPERATION;
  if (isIn(allowed, all)) allowed = EVERY_OPERATION;
  if ((allowed & IMPLY_DESCRIBE) !== 0) allowed |= 1 << describe;
  if (isIn(allowed, alterConfigs)) allowed |= 1 << describeConfigs;
  return allowed & ~deniedBy(effect);
}

function deniedBy(effect: number): number {
  const denied = effect >>> DENIED;
  return isIn(denied, all) ? EVERY_OPERATION : denied;
}

function isIn(operations: number, operation: number): boolean {
  return (operations & (1 << operation)) !== 0;
}

function prefixEffect({ prefixed, prefixLengths }: TypeRules, name: string): number {
  let effect = 0;
  for (const length of prefixLengths) {
    if (length <= name.length) effect |= prefixed.get(name.slice(0, length)) ?? 0;
  }
  return effect;
}
