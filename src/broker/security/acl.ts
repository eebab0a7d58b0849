import { codeName, OPERATION, PATTERN_TYPE, PERMISSION, RESOURCE_TYPE } from '../../kafka-protocol/acl-codes.ts';
import type { ByteReader } from '../../kafka-protocol/byte-reader.ts';
import type { ByteWriter } from '../../kafka-protocol/byte-writer.ts';

/** The numbers are Kafka's codes. */
export interface Acl {
  readonly resourceType: number;
  /** 3: `name` is literal, or `*` for all. 4: it is a prefix. */
  readonly patternType: number;
  readonly name: string;
  /** As in `User:alice`; `User:*` is everybody. */
  readonly principal: string;
  /** `*`, an address, or a network such as `10.0.0.0/8`. */
  readonly host: string;
  readonly operation: number;
  /** 2 denies, 3 allows. */
  readonly permission: number;
}

/** As a literal name: all resources of the type. */
export const ANY_NAME = '*';
export const ANY_HOST = '*';
export const EVERYBODY = 'User:*';

export function aclKey({ resourceType, patternType, name, principal, host, operation, permission }: Acl): string {
  return JSON.stringify([resourceType, patternType, name, principal, host, operation, permission]);
}

/** For example `User:alice from *: allow READ on TOPIC orders`. */
export function describeAcl({ resourceType, patternType, name, principal, host, operation, permission }: Acl): string {
  const shown = patternType === PATTERN_TYPE.prefixed ? `${name}...` : name;
  const does = permission === PERMISSION.deny ? 'deny' : 'allow';
  const right = `${codeName(OPERATION, operation)} on ${codeName(RESOURCE_TYPE, resourceType)}`;
  return `${principal} from ${host}: ${does} ${right} ${shown}`;
}

export function writeAcl(writer: ByteWriter, acl: Acl): void {
  writer.int8(acl.resourceType);
  writer.int8(acl.patternType);
  writer.compactString(acl.name);
  writer.compactString(acl.principal);
  writer.compactString(acl.host);
  writer.int8(acl.operation);
  writer.int8(acl.permission);
}

export function readAcl(reader: ByteReader): Acl {
  return {
    resourceType: reader.int8(),
    patternType: reader.int8(),
    name: reader.compactString(),
    principal: reader.compactString(),
    host: reader.compactString(),
    operation: reader.int8(),
    permission: reader.int8(),
  };
}

export function skipAcl(reader: ByteReader): void {
  reader.skip(2);
  for (let text = 0; text < 3; text++) reader.skipCompactString();
  reader.skip(2);
}
