/** A schema is invalid, or a value does not fit its schema. The message is for the user. */
export class SchemaError extends Error {
  override name = 'SchemaError';
}

/** Nothing says which message of its file a Protobuf record is. */
export class UnnamedMessageError extends SchemaError {}
