/**
 * `unavailable`: the catalog or the bucket does not answer, and whether the last change happened is unknown; look at the watermark.
 * `denied`: credentials. `gone`: the table was dropped. `rolledBack`: somebody set the table back behind the watermark, and only an
 * operator knows what is meant. `unsupported`: the table was changed so that records can not be written to it.
 */
export type TableErrorKind = 'unavailable' | 'denied' | 'gone' | 'rolledBack' | 'unsupported';

export class TableError extends Error {
  override name = 'TableError';
  readonly kind: TableErrorKind;

  constructor(kind: TableErrorKind, message: string, options?: ErrorOptions) {
    super(message, options);
    this.kind = kind;
  }
}
