/** The Iceberg export target of a run, and a reader for its table. */
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import type { BrokerConfig } from '../../../src/broker/config/broker-config.ts';
import { parseBrokerConfig } from '../../../src/broker/config/parse-broker-config.ts';
import { storeSettings } from '../../../src/broker/config/store-settings.ts';
import type { Catalog } from '../../../src/iceberg/catalog.ts';
import { FolderCatalog } from '../../../src/iceberg/folder-catalog.ts';
import { positionOf } from '../../../src/iceberg/watermark.ts';
import { decodeWatermark, WATERMARK_PREFIX } from '../../../src/modules/lake/export/export-watermark.ts';
import { liveFiles } from '../../../src/modules/lake/export/live-files.ts';
import { nodeRandom } from '../../../src/node/node-random.ts';
import { nodeClock, nodeTimers } from '../../../src/node/node-time.ts';
import { openObjectStore } from '../../../src/node/open-object-store.ts';
import { openCatalog } from '../../../src/server/node/open-catalog.ts';
import type { Capabilities } from '../capabilities.ts';
import { decodeValue } from '../clients/keys.ts';
import { pause } from '../clients/network.ts';
import { BUCKET, bucketServer } from './bucket-server.ts';
import { LakeServer } from './lake-server.ts';

/** [offset, value] of each row, by partition. */
export type TableRows = ReadonlyMap<number, readonly (readonly [offset: number, value: number])[]>;

/** A folder, a bucket of an S3 server, or a folder behind a REST catalog. */
export type LakeKind = 'folder' | 'bucket' | 'catalog';

export interface LakePlace {
  /** A `lake` folder is created here and kept after the run. */
  readonly directory: string;
  /** Unused for a folder. */
  readonly port: number;
  readonly capabilities: Pick<Capabilities, 'versitygw' | 'icebergCatalog'>;
}

export const EXPORTED = { 'iceberg.enable': 'true', 'iceberg.commit.interval.ms': '1000' } as const;
const WATERMARK = { prefix: WATERMARK_PREFIX, tag: 'flotilla' };
const POLL_MS = 500;
/** Credentials come only from the properties. */
const SURROUNDINGS = { environment: {} };

export class ChaosLake {
  /** For the brokers. */
  readonly properties: Readonly<Record<string, string>>;
  /** Undefined for a folder. */
  readonly server: LakeServer | undefined;
  readonly #namespace: readonly string[];
  readonly #catalog: Catalog;

  static async open(kind: LakeKind, place: LakePlace): Promise<ChaosLake> {
    const { properties, server } = PLACES[kind](place);
    await server?.start();
    const config = parse(properties);
    return new ChaosLake({ properties, server }, config, await openTables(config));
  }

  private constructor({ properties, server }: Opened, config: BrokerConfig, catalog: Catalog) {
    this.properties = properties;
    this.server = server;
    this.#namespace = config['iceberg.namespace'].split('.');
    this.#catalog = catalog;
  }

  /** Reads the table once its watermark reaches `ends`, or on timeout. */
  async read(topic: string, ends: ReadonlyMap<number, number>, timeoutMs: number): Promise<TableRows> {
    const deadlineMs = performance.now() + timeoutMs;
    for (;;) {
      const isLate = performance.now() > deadlineMs;
      try {
        if (isLate || (await this.#isComplete(topic, ends))) return await this.#rows(topic);
      } catch (error) {
        // Files may be merged while they are read.
        if (isLate) throw error;
      }
      await pause(POLL_MS);
    }
  }

  async #isComplete(topic: string, ends: ReadonlyMap<number, number>): Promise<boolean> {
    const table = await this.#catalog.load({ namespace: this.#namespace, name: topic }, 'refs');
    const properties = table === undefined ? undefined : positionOf(table.metadata, WATERMARK).watermark;
    const watermark = properties === undefined ? undefined : decodeWatermark(properties);
    return [...ends].every(([partition, end]) => (watermark?.next.get(partition)?.offset ?? 0) >= end);
  }

  async #rows(topic: string): Promise<TableRows> {
    const rows = new Map<number, [number, number][]>();
    const columns = [['partition'], ['offset'], ['value']];
    const identifier = { namespace: this.#namespace, name: topic };
    for await (const file of liveFiles(this.#catalog, identifier, { timers: nodeTimers })) {
      for await (const { columns: read } of file.rows(columns)) {
        const [partitions, offsets, values] = read;
        partitions!.forEach((partition, row) => {
          const found = rows.get(Number(partition)) ?? [];
          rows.set(Number(partition), found);
          found.push([Number(offsets![row]), decodeValue(values![row] as Uint8Array | null)]);
        });
      }
    }
    return rows;
  }
}

interface Opened {
  readonly properties: Readonly<Record<string, string>>;
  readonly server: LakeServer | undefined;
}

const PLACES: Readonly<Record<LakeKind, (place: LakePlace) => Opened>> = {
  folder: ({ directory }) => ({ properties: { 'iceberg.warehouse': makeFolder(directory) }, server: undefined }),
  bucket({ directory, port, capabilities }) {
    const folder = makeFolder(directory);
    const { server, properties } = bucketServer({ folder, port, versitygw: capabilities.versitygw! });
    return { server, properties: { 'iceberg.warehouse': `s3://${BUCKET}/tables`, ...properties } };
  },
  catalog({ directory, port, capabilities }) {
    const tables = `uri=jdbc:sqlite:${join(directory, 'catalog.db')}`;
    const server = new LakeServer({
      name: 'catalog',
      program: capabilities.icebergCatalog!,
      args: [`${port}`, `warehouse=file:${makeFolder(directory)}`, tables],
      port,
    });
    return { properties: { 'iceberg.catalog.uri': `http://127.0.0.1:${port}` }, server };
  },
};

function makeFolder(directory: string): string {
  const folder = join(directory, 'lake');
  mkdirSync(folder, { recursive: true });
  return folder;
}

function parse(properties: Readonly<Record<string, string>>): BrokerConfig {
  const own = { 'node.id': '1', 'controller.quorum.voters': '1@127.0.0.1:9192', 'log.dirs': '/nowhere', ...properties };
  const lines = Object.entries(own).map(([name, value]) => `${name}=${value}`);
  return parseBrokerConfig(lines.join('\n')).config;
}

async function openTables(config: BrokerConfig): Promise<Catalog> {
  const uri = config['iceberg.catalog.uri'];
  if (uri !== undefined) return openCatalog(config, uri, SURROUNDINGS);
  const { store, prefix } = await openObjectStore(config['iceberg.warehouse']!, storeSettings(config), SURROUNDINGS);
  const environment = { clock: nodeClock, random: nodeRandom };
  return new FolderCatalog({ store, warehouse: prefix.replace(/\/$/, ''), environment });
}
