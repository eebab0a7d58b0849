/** Proves that the reader's schema admits every value of the writer's. Without a proof, they are incompatible. */
import {
  isList,
  isNumber,
  type Json,
  type JsonObject,
  jsonNumber,
  jsonText,
  memberOf,
  shortJson,
} from '../exact-json.ts';
import type { Sides, Verdict } from '../verdict.ts';
import { isSchema, type JsonSchema, KEYWORDS, subschemasOf } from './keywords.ts';
import type { JsonSchemaDocument } from './parse-json-schema.ts';
import type { Kind, Parts } from './value-facts.ts';
import * as facts from './value-facts.ts';

/** Unions multiply the cases. */
const STEPS_MAX = 200_000;
const DEPTH_MAX = 500;
/** A `not` counts as this many levels, which soon ends a recursion through it. */
const NEGATION_DEPTH = 100;
const PROBLEMS_MAX = 100;
/** A reader's keywords that the writer must have in the same form, by the kind of value that they restrict. */
const OPAQUE: readonly (readonly [Kind | undefined, ...keywords: string[]])[] = [
  [undefined, 'if', 'then', 'else'],
  [undefined, '$dynamicRef'],
  [undefined, '$recursiveRef'],
  ['string', 'format'],
  ['array', 'contains', 'minContains', 'maxContains'],
];
const SIZES = [
  ['string', 'Length'],
  ['array', 'Items'],
  ['object', 'Properties'],
] as const;
/** `partsOf` follows the first two, and the others restrict nothing. */
const NO_CONSTRAINT = ['$ref', 'allOf', 'definitions', '$defs'];
const ONLY: ReadonlyMap<Kind, JsonObject> = new Map(facts.KINDS.map((kind) => [kind, { type: kind }]));

type Problems = readonly string[];

/** The values that the writer can write at one place. */
interface Written {
  readonly parts: Parts;
  /** The `anyOf` and `oneOf` of which one branch is among the parts already. */
  readonly decided: readonly Json[];
  readonly path: string;
}

export function compareJsonSchema(reader: JsonSchemaDocument, writer: JsonSchemaDocument, sides: Sides): Verdict {
  const problems = new Proof(reader, writer, sides).of(reader.root, [writer.root], '');
  return { problems, warnings: [] };
}

class Proof {
  readonly #reader: JsonSchemaDocument;
  readonly #writer: JsonSchemaDocument;
  readonly #sides: Sides;
  readonly #numbers = new Map<Json, number>();
  /** Claims that are proven or being proven. A recursive schema may rely on the latter. */
  readonly #claims = new Set<string>();
  readonly #claimOrder: string[] = [];
  /** Assumptions only help, so a claim that failed under some fails everywhere. Its problems lack their path. */
  readonly #failed = new Map<string, Problems>();
  readonly #unions = new Map<string, JsonSchema>();
  #steps = 0;
  #depth = 0;

  constructor(reader: JsonSchemaDocument, writer: JsonSchemaDocument, sides: Sides) {
    this.#reader = reader;
    this.#writer = writer;
    this.#sides = sides;
  }

  of(reader: JsonSchema, writers: readonly JsonSchema[], path: string): Problems {
    const parts = [...new Set(writers.flatMap(this.#writer.partsOf))];
    return this.#accepts(reader, { parts, decided: [], path });
  }

  #accepts(reader: JsonSchema, written: Written): Problems {
    if (facts.kindsOf(written.parts).length === 0) return [];
    const claim = this.#claim('accepts', [reader, ...written.parts, ...written.decided]);
    const problems = this.#assuming(claim, written.path, () =>
      this.#reader.partsOf(reader).flatMap((part) => this.#ofPart(part, written)),
    );
    return problems ?? [`${nameOf(written)} is too complex to compare`];
  }

  /** A failed claim is withdrawn, with all that were proven under it. Undefined if the proof takes too long. */
  #assuming(claim: string, path: string, prove: () => Problems): Problems | undefined {
    if (this.#claims.has(claim)) return [];
    const known = path === '' ? undefined : this.#failed.get(claim);
    if (known !== undefined) return known.map((problem) => path + problem);
    if (++this.#steps > STEPS_MAX || this.#depth > DEPTH_MAX) return undefined;
    const before = this.#claimOrder.push(claim) - 1;
    this.#claims.add(claim);
    this.#depth++;
    const problems = [...new Set(prove())].slice(0, PROBLEMS_MAX);
    this.#depth--;
    if (problems.length === 0) return problems;
    for (const each of this.#claimOrder.splice(before)) this.#claims.delete(each);
    if (path !== '')
      this.#failed.set(
        claim,
        problems.map((problem) => problem.slice(path.length)),
      );
    return problems;
  }

  #claim(verb: string, schemas: readonly Json[]): string {
    for (const schema of schemas) if (!this.#numbers.has(schema)) this.#numbers.set(schema, this.#numbers.size);
    return `${verb} ${schemas.map((schema) => this.#numbers.get(schema))}`;
  }

  /** The same object for the same branches, so that a recursive schema comes back to the claim that it started with. */
  #anyOf(branches: JsonSchema[]): JsonSchema {
    const key = this.#claim('any of', branches);
    if (!this.#unions.has(key)) this.#unions.set(key, { anyOf: branches });
    return this.#unions.get(key)!;
  }

  #ofPart(part: JsonObject, written: Written): Problems {
    if (written.parts.some((other) => this.#isSame(part, other))) return [];
    const union = written.parts
      .flatMap(({ anyOf, oneOf }) => [anyOf, oneOf])
      .find((each) => isList(each) && !written.decided.includes(each));
    const problems = this.#ofKeywords(part, written);
    if (problems.length === 0 || union === undefined) return problems;
    return (union as JsonSchema[]).flatMap((branch) => {
      const narrowed = {
        ...written,
        parts: [...written.parts, ...this.#writer.partsOf(branch)],
        decided: [...written.decided, union],
      };
      if (facts.kindsOf(narrowed.parts).length === 0) return [];
      const claim = this.#claim('part', [part, ...narrowed.parts, ...narrowed.decided]);
      return this.#assuming(claim, written.path, () => this.#ofPart(part, narrowed)) ?? problems;
    });
  }

  #ofKeywords(part: JsonObject, written: Written): Problems {
    const { reader, writer } = this.#sides;
    const kinds = facts.kindsOf(written.parts);
    const allowed = facts.kindsOf([{ type: part.type }]);
    const refused = kinds.filter((kind) => !allowed.includes(kind));
    if (refused.length > 0) return [this.#ofKinds(refused, allowed, written)];
    const stricter = this.#stricterKeywords(part, written.parts, kinds).map(
      (keyword) =>
        `${nameOf(written)} has "${keyword}": ${shortJson(part[keyword])} in ${reader}, which ${writer} does not ensure`,
    );
    return [
      ...stricter,
      ...this.#ofValues(part, written, kinds),
      ...(kinds.includes('object') ? this.#ofProperties(part, written) : []),
      ...(kinds.includes('array') ? this.#ofItems(part, written) : []),
      ...['anyOf', 'oneOf'].flatMap((keyword) =>
        isList(part[keyword]) ? this.#ofUnion(part, keyword, written, kinds) : [],
      ),
    ];
  }

  #ofKinds(refused: readonly Kind[], allowed: readonly Kind[], written: Written): string {
    const { reader, writer, isReaderNew } = this.#sides;
    const name = nameOf(written);
    if (allowed.length === 0) return `${name} is allowed in ${writer}, but not in ${reader}`;
    if (facts.kindsOf(written.parts).length < facts.KINDS.length || written.decided.length > 0) {
      const kinds = refused.filter((kind) => kind !== 'integer' || !refused.includes('number'));
      return `${name} can be of type ${kinds.join(' or ')} in ${writer}, but not in ${reader}`;
    }
    const fix = isReaderNew
      ? 'Properties can be added only to an object that had "additionalProperties": false'
      : 'Keep its schema';
    return `${name} can be anything in ${writer}, but ${reader} restricts it. ${fix}`;
  }

  #ofValues(part: JsonObject, written: Written, kinds: readonly Kind[]): Problems {
    const { reader, writer } = this.#sides;
    const allowed = facts.valuesOf([part]);
    if (allowed === undefined) return [];
    const isListable = kinds.every((kind) => kind === 'null' || kind === 'boolean');
    const values = facts.valuesOf(written.parts) ?? (isListable ? [null, true, false] : undefined);
    if (values === undefined)
      return [`${nameOf(written)} is limited to some values in ${reader}, but not in ${writer}`];
    const lost = facts.among(values, allowed, false).filter((value) => kinds.includes(facts.kindOf(value)));
    return lost.length === 0
      ? []
      : [`${nameOf(written)} can be ${shortJson(lost[0])} in ${writer}, but not in ${reader}`];
  }

  /** The keywords without subschemas, and the opaque ones, that the writer's values may fail. */
  #stricterKeywords(part: JsonObject, parts: Parts, kinds: readonly Kind[]): string[] {
    const values = facts.valuesOf(parts);
    const stricter: string[] = [];
    const check = (keyword: string, applies: boolean, isEnsured: (value: Json) => boolean): void => {
      if (applies && part[keyword] !== undefined && !isEnsured(part[keyword])) stricter.push(keyword);
    };
    const isNumeric = kinds.includes('integer') || kinds.includes('number');
    for (const [keywords, isUpper] of [
      [['minimum', 'exclusiveMinimum'], false],
      [['maximum', 'exclusiveMaximum'], true],
    ] as const) {
      const bounds = parts.flatMap((other) => facts.numberBoundsOf(other, isUpper));
      const isMet = (wanted: facts.Bound): boolean =>
        bounds.some((bound) => facts.isAsStrict(bound, wanted)) ||
        values?.filter(isNumber).every((value) => facts.isAsStrict(facts.boundOf(value, isUpper, false), wanted)) ===
          true;
      for (const keyword of keywords) check(keyword, isNumeric, () => facts.numberBoundsOf(part, isUpper).every(isMet));
    }
    check('multipleOf', isNumeric, (wanted) => {
      const factors = [
        ...parts.map(({ multipleOf }) => multipleOf),
        kinds.includes('number') ? undefined : jsonNumber(1),
      ];
      const divisor = facts.exactly(wanted) || undefined;
      return factors
        .map(facts.exactly)
        .some((factor) => factor !== undefined && divisor !== undefined && factor % divisor === 0n);
    });
    for (const [kind, size] of SIZES) {
      const lengths =
        kind === 'string'
          ? values?.flatMap((value) => (typeof value === 'string' ? [...value].length : []))
          : undefined;
      for (const [keyword, sign] of [
        [`min${size}`, 1],
        [`max${size}`, -1],
      ] as const) {
        check(keyword, kinds.includes(kind), (wanted) => {
          const isMet = (count: Json | number | undefined): boolean =>
            sign * Number(`${count}`) >= sign * Number(`${wanted}`);
          return (
            (sign === 1 && isMet(0)) || parts.some((other) => isMet(other[keyword])) || lengths?.every(isMet) === true
          );
        });
      }
    }
    check('pattern', kinds.includes('string'), (wanted) => {
      const isMatch = (value: Json): boolean =>
        typeof value !== 'string' || facts.matches(wanted as string, value) === true;
      return parts.some(({ pattern }) => pattern === wanted) || values?.every(isMatch) === true;
    });
    check(
      'uniqueItems',
      kinds.includes('array'),
      (wanted) => !wanted || parts.some(({ uniqueItems }) => uniqueItems === true),
    );
    const isShared = (keyword: string): boolean => parts.some((other) => this.#isSameKeyword(part, other, keyword));
    for (const keyword of ['dependencies', 'dependentRequired', 'dependentSchemas']) {
      check(
        keyword,
        kinds.includes('object'),
        (wanted) =>
          isShared(keyword) ||
          Object.entries(wanted as JsonObject).every(([name, needed]) =>
            this.#ensuresDependency(parts, keyword, name, needed!),
          ),
      );
    }
    check('not', true, (excluded) => isShared('not') || this.#excludes(parts, excluded as JsonSchema));
    check('unevaluatedProperties', kinds.includes('object'), () => facts.isSimple(part));
    check('unevaluatedItems', kinds.includes('array'), () => facts.isSimple(part));
    for (const [kind, ...keywords] of OPAQUE) {
      const isSame = (other: JsonObject): boolean =>
        keywords.every((keyword) => this.#isSameKeyword(part, other, keyword));
      check(keywords[0]!, kind === undefined || kinds.includes(kind), () => parts.some(isSame));
    }
    return stricter;
  }

  /** Whether the writer's objects that have the property `name` also have the `needed` names, or pass that schema. */
  #ensuresDependency(parts: Parts, keyword: string, name: string, needed: Json): boolean {
    const { partsOf } = this.#writer;
    if (facts.kindsOf(parts.flatMap((part) => facts.propertyOf(part, name) ?? []).flatMap(partsOf)).length === 0)
      return true;
    const own = parts.map((part) => memberOf(part[keyword], name));
    const narrowed = [...parts, ONLY.get('object')!, ...own.filter(isSchema).flatMap(partsOf)];
    if (isSchema(needed)) return this.#accepts(needed, { parts: narrowed, decided: [], path: '' }).length === 0;
    const ensured = [name, ...facts.requiredOf(narrowed), ...own.filter(isList).flat()];
    return (needed as string[]).every((each) => ensured.includes(each));
  }

  /** Whether no value of the writer passes `excluded`, for example because its own `not` excludes at least as much. */
  #excludes(parts: Parts, excluded: JsonSchema): boolean {
    if (this.#isDisjoint(this.#reader.partsOf(excluded), parts, 0)) return true;
    return parts.some(({ not }) => {
      if (!isSchema(not)) return false;
      // The reverse proof shares the limits, but none of the assumptions.
      const reverse = new Proof(this.#writer, this.#reader, this.#sides);
      reverse.#steps = this.#steps;
      reverse.#depth = this.#depth + NEGATION_DEPTH;
      const problems = reverse.of(not, [excluded], '');
      this.#steps = reverse.#steps;
      return problems.length === 0;
    });
  }

  #ofProperties(part: JsonObject, { parts, path }: Written): Problems {
    const { reader, writer, isReaderNew } = this.#sides;
    const inner = (name: string): string => (path === '' ? name : `${path}.${name}`);
    const required = new Set(facts.requiredOf(parts));
    const fix = isReaderNew ? 'Make it optional' : 'Keep it required';
    const missing = facts.requiredOf([part]).filter((name) => !required.has(name));
    const names = new Set(
      [part, ...parts].flatMap((each) => facts.membersOf(each, 'properties').map(([name]) => name)),
    );
    const patterns = facts.membersOf(part, 'patternProperties');
    /** What the writer allows under a name that no `properties` lists, and that has or lacks the reader's patterns. */
    const unnamed = (pattern: string | undefined): JsonSchema[] =>
      parts.map((other) => {
        const own = facts.membersOf(other, 'patternProperties');
        const same = own.find(([each]) => each === pattern);
        const possible = own.filter(([each]) => pattern !== undefined || !patterns.some(([known]) => known === each));
        const rest = facts.otherPropertiesOf(other);
        return (
          same?.[1] ?? (possible.length === 0 ? rest : this.#anyOf([rest, ...possible.map(([, schema]) => schema)]))
        );
      });
    return [
      ...missing.map((name) => `${inner(name)} is required in ${reader}, but not in ${writer}. ${fix}`),
      ...[...names].flatMap((name) => {
        const written = parts.flatMap((other) => facts.propertyOf(other, name) ?? []);
        const read = facts.propertyOf(part, name);
        if (read !== undefined) return read.flatMap((schema) => this.of(schema, written, inner(name)));
        return `${inner(name)} may match a pattern of ${reader} that is too complex to compare`;
      }),
      ...patterns.flatMap(([pattern, schema]) => this.of(schema, unnamed(pattern), inner(`/${pattern}/`))),
      ...this.of(facts.otherPropertiesOf(part), unnamed(undefined), inner('(any other property)')),
      ...this.of(
        (part.propertyNames ?? true) as JsonSchema,
        [ONLY.get('string')!, ...parts.map(({ propertyNames }) => (propertyNames ?? true) as JsonSchema)],
        inner('(the name of a property)'),
      ),
    ];
  }

  #ofItems(part: JsonObject, { parts, path }: Written): Problems {
    const length = Math.max(...[part, ...parts].map((each) => facts.tupleOf(each).length));
    return Array.from({ length: length + 1 }, (_, index) => {
      const written = parts.map((other) => facts.itemOf(other, index));
      return this.of(facts.itemOf(part, index), written, `${path}[${index < length ? index : ''}]`);
    }).flat();
  }

  /** Each kind of value must pass one branch, and with `oneOf` fail the others. */
  #ofUnion(part: JsonObject, keyword: string, written: Written, kinds: readonly Kind[]): Problems {
    if (written.parts.some((other) => this.#isSameKeyword(part, other, keyword))) return [];
    const branches = part[keyword] as JsonSchema[];
    const { reader, writer } = this.#sides;
    return kinds.flatMap((kind) => {
      const narrowed = { ...written, parts: [...written.parts, ONLY.get(kind)!] };
      const candidates = branches.filter(
        (branch) => !this.#isDisjoint(this.#reader.partsOf(branch), narrowed.parts, 0),
      );
      if (candidates.length === 1) return this.#accepts(candidates[0]!, narrowed);
      if (keyword === 'anyOf' && candidates.some((branch) => this.#accepts(branch, narrowed).length === 0)) return [];
      if (keyword === 'anyOf' || candidates.length === 0) {
        return `${nameOf(written)} can be of type ${kind} in ${writer}, and no branch of "${keyword}" in ${reader} takes that`;
      }
      return `${nameOf(written)} of ${writer} may match several branches of "oneOf" in ${reader}. Use "anyOf", or give each branch a required property with a "const"`;
    });
  }

  /** True only if no value passes both. */
  #isDisjoint(read: Parts, written: Parts, depth: number): boolean {
    const both = [...read, ...written];
    const kinds = facts.kindsOf(both);
    if (kinds.length !== 1 || kinds[0] !== 'object' || depth > 2) return kinds.length === 0;
    const schemasOf = (parts: Parts, name: string, { partsOf }: JsonSchemaDocument): Parts =>
      parts.flatMap((part) => facts.propertyOf(part, name) ?? []).flatMap(partsOf);
    return facts
      .requiredOf(both)
      .some((name) =>
        this.#isDisjoint(schemasOf(read, name, this.#reader), schemasOf(written, name, this.#writer), depth + 1),
      );
  }

  /** Equal but for annotations. */
  #isSame(part: JsonObject, other: JsonObject): boolean {
    const keywords = [...new Set([...Object.keys(part), ...Object.keys(other)])].filter((keyword) =>
      KEYWORDS.has(keyword),
    );
    const isUnevaluated = keywords.some((keyword) => keyword.startsWith('unevaluated'));
    const prove = (): boolean =>
      keywords.every((keyword) => NO_CONSTRAINT.includes(keyword) || this.#isSameKeyword(part, other, keyword)) &&
      (!isUnevaluated || this.#isSameSchema(part, other));
    return (
      this.#assuming(this.#claim('same', [part, other]), 'It', () => (prove() ? [] : ['It differs']))?.length === 0
    );
  }

  #isSameSchema(read: JsonSchema, written: JsonSchema): boolean {
    const parts = this.#reader.partsOf(read);
    const others = this.#writer.partsOf(written);
    return parts.length === others.length && parts.every((part, at) => this.#isSame(part, others[at]!));
  }

  #isSameKeyword(part: JsonObject, other: JsonObject, keyword: string): boolean {
    const value = part[keyword];
    const otherValue = other[keyword];
    if (value === undefined || otherValue === undefined) return value === otherValue;
    const own = subschemasOf(part, keyword);
    const others = new Map(subschemasOf(other, keyword));
    const isPlain = KEYWORDS.get(keyword)!.subschemas === undefined || keyword === 'dependencies';
    if (isPlain && jsonText(value, true) !== jsonText(otherValue, true)) return false;
    return (
      own.length === others.size &&
      own.every(
        ([step, schema]) =>
          others.has(step) && this.#isSameSchema(schema as JsonSchema, others.get(step) as JsonSchema),
      )
    );
  }
}

function nameOf({ path }: Written): string {
  return path === '' ? 'The value' : path;
}
