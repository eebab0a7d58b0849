/** An operator who sends the commands of `flotilla lake`, and adds the column that rejected records need. */

import type { Replay, VerifiedPartition } from '../../../src/admin-api/lake.ts';
import type { Catalog } from '../../../src/iceberg/catalog.ts';
import { currentSchema, nextSchemaId } from '../../../src/iceberg/table-metadata.ts';
import type { Field } from '../../../src/iceberg/table-schema.ts';
import { lakeApi } from '../../../src/kafka-protocol/command-api.ts';
import { ErrorCode } from '../../../src/kafka-protocol/error-codes.ts';
import { incrementalAlterConfigsApi } from '../../../src/kafka-protocol/messages/incremental-alter-configs.ts';
import { REST } from '../../../src/modules/lake/export/encoding/json-layout.ts';
import { identifierOf } from './lake-plan.ts';
import { MIXED_FIELD } from './record-value.ts';
import { RoutedConnection, type VirtualClient } from './virtual-client.ts';

/** The new name of the mixed field's numeric column. */
export const FORMER_MIXED_FIELD = `${MIXED_FIELD}_before`;
const TIMEOUT_MS = 600_000;
const RETRY_MS = 200;

export class LakeOperator {
  readonly #client: VirtualClient;
  readonly #catalog: Catalog;
  readonly #log: (line: string) => void;
  replayed = 0;
  #calls = 0;

  constructor(client: VirtualClient, { catalog, log }: { catalog: Catalog; log: (line: string) => void }) {
    this.#client = client;
    this.#catalog = catalog;
    this.#log = log;
  }

  /** Undefined if the request was rejected or got no response. */
  async replay(topic: string): Promise<Replay | undefined> {
    const result = await this.#ask<Replay>('replay', topic);
    this.replayed += result?.replayed ?? 0;
    return result;
  }

  /** One attempt. A low feature level, or any fault, may keep it from working. */
  async configure(topic: string, values: Readonly<Record<string, string>>): Promise<boolean> {
    const configs = Object.entries(values).map(([name, value]) => ({ name, configOperation: 0, value }));
    const resources = [{ resourceType: 2, resourceName: topic, configs }];
    const answer = await this.#client.ask(incrementalAlterConfigsApi, 1, { resources, validateOnly: false });
    if (answer === undefined) this.#client.switchBroker();
    return answer?.responses[0]?.errorCode === ErrorCode.NONE;
  }

  /** Retries until every record that fits is in the table. */
  async replayAll(topic: string): Promise<void> {
    await this.#insist(async () => {
      await this.fixColumn(topic);
      return this.replay(topic);
    });
  }

  async verify(topic: string): Promise<readonly VerifiedPartition[]> {
    const { partitions } = await this.#insist(() =>
      this.#ask<{ readonly partitions: readonly VerifiedPartition[] }>('verify', topic),
    );
    return partitions;
  }

  /** Renames the numeric column and adds a string column, and adds `_kafka_rest` so that every value fits. */
  async fixColumn(topic: string): Promise<void> {
    const table = await this.#catalog.load(identifierOf(topic), 'refs');
    if (table === undefined) return;
    const { metadata } = table;
    const schema = currentSchema(metadata);
    const isNumber = ({ name, type }: Field): boolean => name === MIXED_FIELD && type === 'long';
    if (!schema.fields.some(isNumber)) return;
    const id = metadata['last-column-id'] + 1;
    const fields = schema.fields.map((field) => (isNumber(field) ? { ...field, name: FORMER_MIXED_FIELD } : field));
    const added = [MIXED_FIELD, REST.name].filter((name) => !fields.some((field) => field.name === name));
    const changed = [...fields, ...added.map((name, at) => ({ id: id + at, name, required: false, type: 'string' }))];
    await this.#catalog.commit(table, {
      requirements: [
        { type: 'assert-table-uuid', uuid: metadata['table-uuid'] },
        { type: 'assert-current-schema-id', 'current-schema-id': metadata['current-schema-id'] },
        { type: 'assert-last-assigned-field-id', 'last-assigned-field-id': metadata['last-column-id'] },
      ],
      updates: [
        {
          action: 'add-schema',
          schema: { ...schema, 'schema-id': nextSchemaId(metadata), fields: changed },
          'last-column-id': id + added.length - 1,
        },
        { action: 'set-current-schema', 'schema-id': -1 },
      ],
    });
  }

  async #insist<Result>(ask: () => Promise<Result | undefined>): Promise<Result> {
    for (;;) {
      const result = await ask();
      if (result !== undefined) return result;
      await this.#client.rest(RETRY_MS);
    }
  }

  async #ask<Result>(command: string, topic: string): Promise<Result | undefined> {
    const exporter = RoutedConnection.toLeader(this.#client, topic, 0);
    const connection = await exporter.get();
    // An identical request would join an earlier run, which may have begun before a column was fixed.
    const request = { command, topic, options: Buffer.from(JSON.stringify({ call: this.#calls++ })) };
    const poll = () => connection?.request(lakeApi, 0, request, TIMEOUT_MS).catch(() => undefined);
    let answer = await poll();
    for (; answer?.errorCode === ErrorCode.NONE; answer = await poll()) {
      const result = JSON.parse(Buffer.from(answer.result).toString());
      if (result.isDone === false) continue;
      exporter.close();
      return result as Result;
    }
    exporter.lose();
    this.#log(`${command} of ${topic}: ${answer === undefined ? 'no answer' : answer.errorMessage}`);
    return undefined;
  }
}
