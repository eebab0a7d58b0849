/**
 * Format of metadata commands: feature level (1 byte), kind (1 byte), fields. An unknown kind or level stops the
 * broker, because skipping it would fork the state.
 *
 * A command carries the controller's decisions, such as brokers, topic ids and final config values. Group, replica and
 * producer ids are allocated by apply, so two commands can never use the same one.
 */
import { ByteReader } from '../../../kafka-protocol/byte-reader.ts';
import { ByteWriter } from '../../../kafka-protocol/byte-writer.ts';
import { assert } from '../../../std/assert.ts';
import { FLOOR_LEVEL, HIGHEST_FEATURE_LEVEL } from '../../../std/feature-level.ts';
import type { CommandDefinition } from '../changes/change-definition.ts';
import { CHANGES } from '../changes/changes.ts';
import { assertKnownLevel } from './metadata-state.ts';

type CommandIn<Definition> = Definition extends CommandDefinition<infer Command> ? Command : never;

export type MetadataCommand = CommandIn<(typeof CHANGES)[number]>;

const DEFINITIONS: readonly CommandDefinition<MetadataCommand>[] = CHANGES.filter((change) => 'code' in change);
const BY_KIND = new Map(DEFINITIONS.map((definition) => [definition.kind, definition]));
const BY_CODE = new Map(DEFINITIONS.map((definition) => [definition.code, definition]));
assert(BY_CODE.size === DEFINITIONS.length, 'Two metadata commands have the same code');

export function commandDefinition(kind: MetadataCommand['kind']): CommandDefinition<MetadataCommand> {
  return BY_KIND.get(kind)!;
}

/** The cluster's `featureLevel` makes an older broker stop rather than misread. A raise carries its new level. */
export function encodeMetadataCommand(command: MetadataCommand, featureLevel = FLOOR_LEVEL): Uint8Array[] {
  const writer = new ByteWriter();
  const definition = commandDefinition(command.kind);
  writer.int8(command.kind === 'featureLevel' ? command.level : featureLevel);
  writer.int8(definition.code);
  definition.write(writer, command);
  return writer.finish();
}

/** Throws on an unknown or malformed command. */
export function decodeMetadataCommand(payload: Uint8Array, knownLevel = HIGHEST_FEATURE_LEVEL): MetadataCommand {
  const reader = new ByteReader(payload);
  assertKnownLevel(reader.int8(), knownLevel);
  const code = reader.int8();
  const definition = BY_CODE.get(code);
  assert(definition !== undefined, `Metadata command of kind ${code} is not known to this version`);
  const { kind } = definition;
  const command = { kind, ...definition.read(reader) } as MetadataCommand;
  assert(reader.remaining === 0, `Metadata command ${kind} has ${reader.remaining} trailing bytes`);
  return command;
}
