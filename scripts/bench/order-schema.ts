const record = (name: string, fields: Record<string, unknown>): object => ({
  type: 'record',
  name,
  fields: Object.entries(fields).map(([field, type]) => ({ name: field, type })),
});

/** An Avro record with a decimal, a timestamp, a union, a nested record and a list of records. */
export function orderSchema(name: string): object {
  return record(name, {
    id: 'long',
    customer: 'string',
    state: { type: 'enum', name: 'State', symbols: ['NEW', 'PAID', 'SENT'] },
    total: { type: 'bytes', logicalType: 'decimal', precision: 12, scale: 2 },
    placed: { type: 'long', logicalType: 'timestamp-millis' },
    note: ['null', 'string'],
    address: record('Address', { city: 'string', zip: 'string' }),
    lines: { type: 'array', items: record('Line', { sku: 'string', count: 'int' }) },
  });
}
