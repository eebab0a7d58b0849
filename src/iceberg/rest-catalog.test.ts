import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { FakeRestCatalog } from '../../test/fakes/fake-rest-catalog.ts';
import { MapObjectStore } from '../../test/fakes/map-object-store.ts';
import { refusal } from '../../test/fakes/rest-catalog-tables.ts';
import { NodeHttpClient } from '../node/http/node-http-client.ts';
import { SeededRandom } from '../std/seeded-random.ts';
import type { NewTable } from './catalog.ts';
import { type CatalogTable, openExportTable } from './catalog-table.ts';
import { NO_AUTHENTICATION, OAuthAuthentication, type RestAuthentication } from './rest-authentication.ts';
import { RestCatalog, type TableAccess } from './rest-catalog.ts';
import type { TableMetadata } from './table-metadata.ts';

let server: FakeRestCatalog;
let http: NodeHttpClient;
let nowMs: number;
let stores: { location: string; settings: Readonly<Record<string, string>> }[];

beforeEach(async () => {
  server = await FakeRestCatalog.start('s3://lake/tables');
  http = new NodeHttpClient();
  nowMs = 0;
  stores = [];
});

afterEach(async () => {
  http.close();
  await server.stop();
});

/** Timers advance the clock and fire at once. */
const machine = {
  clock: { monotonicMs: () => nowMs, wallMs: () => 1_700_000_000_000 + nowMs },
  timers: {
    after: (delayMs: number, callback: () => void) => {
      nowMs += delayMs;
      queueMicrotask(callback);
      return { cancel: () => {} };
    },
    soon: queueMicrotask,
  },
  random: new SeededRandom(1),
};
const store = new MapObjectStore('s3://lake');

function open(authentication: RestAuthentication = NO_AUTHENTICATION): Promise<CatalogTable> {
  const storeOf = (location: string, { settings }: TableAccess) => {
    stores.push({ location, settings });
    return store;
  };
  const options = { uri: `${server.uri}/`, warehouse: 'a&b', http, authentication, timeoutMs: 5000 };
  const catalog = new RestCatalog({ ...options, storeOf, clock: machine.clock });
  return openExportTable(
    catalog,
    {
      namespace: ['kafka', 'eu'],
      name: 'events',
      columns: [{ id: 1, name: 'offset', required: true, type: 'long' }],
      partitioning: undefined,
      properties: {},
      watermark: { prefix: 'flotilla.', tag: 'flotilla' },
      timeoutMs: 30_000,
    },
    machine,
  );
}

let files = 0;
async function append(table: CatalogTable, next: number) {
  const path = `s3://lake/tables/events/data/${++files}.parquet`;
  await store.create(path.slice('s3://lake/'.length), [new Uint8Array(9)]);
  const file = { path, sizeBytes: 9, recordCount: 1, partition: [], columns: new Map(), splitOffsets: [4] };
  return table.append({ files: [file], watermark: new Map([['next', String(next)]]) });
}

/** Overrides the response to the first commit. */
function answerFirstCommit(answer: ReturnType<FakeRestCatalog['intercept']>): void {
  let isFirst = true;
  server.intercept = ({ method, url }) => {
    if (method !== 'POST' || !url.endsWith('/events') || !isFirst) return undefined;
    isFirst = false;
    return answer;
  };
}

describe('RestCatalog', () => {
  it("uses the server's config, creates the namespace and the table, and finds them again", async () => {
    expect(await append(await open(), 10)).toBe('appended');
    expect((await open()).watermark).toEqual(new Map([['next', '10']]));
    expect([...server.namespaces]).toEqual(['kafka', 'kafka%1Feu']);
    expect(server.requests[0]!.url).toBe('/catalog/v1/config?warehouse=a%26b');
    expect(server.requests.at(-1)!.url).toBe(
      '/catalog/v1/the%20lake/namespaces/kafka%1Feu/tables/events?snapshots=refs',
    );
  });

  it.each([
    ['an answer that got lost', 'applyAndDrop'],
    ['a request that got lost', 'drop'],
    ['a server that is ill', { status: 503 }],
    ['a conflict', refusal(409, 'CommitFailedException')],
    [
      'a sequence number that an older server finds outdated',
      refusal(400, 'ValidationException', 'Cannot add snapshot with sequence number 1'),
    ],
  ] as const)('appends exactly once in spite of %s', async (_, answer) => {
    const table = await open();
    await append(table, 10);
    answerFirstCommit(answer);
    expect(await append(table, 20)).toBe('appended');
    expect(await append(table, 30)).toBe('appended');
    const [{ snapshots } = {}] = server.tables.values();
    expect(snapshots!.map(({ summary }) => `${summary['total-records']} ${summary['flotilla.next']}`)).toEqual([
      '1 10',
      '2 20',
      '3 30',
    ]);
  });

  it.each([
    ['denied', refusal(403, 'ForbiddenException')],
    ['gone', refusal(404, 'NoSuchTableException')],
    ['unsupported', refusal(400, 'BadRequestException', 'Column 7')],
  ] as const)('fails if the response to a commit means %s', async (kind, answer) => {
    const table = await open();
    answerFirstCommit(answer);
    await expect(append(table, 10)).rejects.toMatchObject({ kind });
  });

  it.each([409, 500])('reports the reason if every commit fails with status %i', async (status) => {
    const table = await open();
    server.intercept = ({ method }) => (method === 'POST' ? refusal(status, 'Failure', 'Quota exceeded') : undefined);
    await expect(append(table, 10)).rejects.toThrow(`status ${status}: Failure: Quota exceeded`);
  });

  it("commits with a table's own token, and without it once it has expired", async () => {
    server.extras = { config: { token: 'of-table' } };
    const table = await open();
    await append(table, 10);
    expect(server.requests.at(-1)!.authorization).toBe('Bearer of-table');
    server.intercept = ({ authorization }) => (authorization ? { status: 419 } : undefined);
    expect(await append(table, 20)).toBe('appended');
  });

  it('times out if the server stays down', async () => {
    const table = await open();
    server.intercept = () => 'drop';
    await expect(append(table, 10)).rejects.toMatchObject({ kind: 'unavailable' });
    expect(nowMs).toBeLessThan(30_000);
  });

  it("does not mistake a proxy's 404 for a missing table", async () => {
    server.intercept = ({ url }) => (url.includes('/tables/') ? { status: 404, body: 'Not here' } : undefined);
    await expect(open()).rejects.toThrow('table kafka.eu.events failed with status 404');
  });

  it("gives up if a view has the table's name", async () => {
    server.intercept = ({ method, url }) => {
      if (url.endsWith('/tables') && method === 'POST') return refusal(409, 'AlreadyExistsException');
      return url.includes('/tables/') ? refusal(404, 'NoSuchTableException') : undefined;
    };
    await expect(open()).rejects.toThrow('kafka.eu.events exists but cannot be loaded as a table. It may be a view');
  });

  it('ignores a table state older than one it has seen', async () => {
    const table = await open();
    await append(table, 10);
    const [[name, older]] = [...server.tables] as [[string, TableMetadata]];
    await append(table, 20);
    const newest = server.tables.get(name)!;
    server.tables.set(name, older);
    let looks = 0;
    server.intercept = () => {
      if (++looks === 3) server.tables.set(name, newest);
      return undefined;
    };
    await table.refresh();
    expect(table.watermark).toEqual(new Map([['next', '20']]));
    expect(looks).toBe(3);
  });

  it("reopens the store when the table's credentials change", async () => {
    const credentials = (secret: string) => ({
      config: { region: 'eu' },
      'storage-credentials': [
        { prefix: 's3://lake', config: { secret: 'wide' } },
        { prefix: 's3://lake/tables', config: { secret } },
      ],
    });
    server.extras = credentials('first');
    const table = await open();
    await table.refresh();
    server.extras = credentials('second');
    await table.refresh();
    const location = 's3://lake/tables/events';
    expect(stores).toMatchObject([
      { location, settings: { region: 'eu', secret: 'first' } },
      { location, settings: { region: 'eu', secret: 'second' } },
    ]);
  });
});

describe('RestCatalog with local settings', () => {
  it("ranks them between the catalog's defaults and overrides, and never mixes credentials", async () => {
    server.intercept = ({ url }) =>
      url.includes('/v1/config')
        ? { status: 200, body: { defaults: { a: '1', b: '1' }, overrides: { c: '3', prefix: 'the lake' } } }
        : undefined;
    const ofTable = { 'client.region': 'us-west-2', 's3.sse.type': 's3' };
    server.extras = { config: { 's3.access-key-id': 'theirs', ...ofTable } };
    let access: TableAccess | undefined;
    const catalog = new RestCatalog({
      uri: server.uri,
      warehouse: undefined,
      http,
      authentication: NO_AUTHENTICATION,
      timeoutMs: 5000,
      settings: {
        b: '2',
        c: '2',
        's3.access-key-id': 'ours',
        's3.session-token': 'ours',
        's3.region': 'ours',
        's3.sse.key': 'ours',
      },
      storeOf: (_, given) => {
        access = given;
        return store;
      },
      clock: machine.clock,
    });
    const table = { schema: { type: 'struct', fields: [] }, partitionFields: [], properties: {}, location: undefined };
    await catalog.create({ namespace: ['kafka'], name: 'events' }, table as NewTable);
    const settings = { a: '1', b: '2', c: '3', prefix: 'the lake', 's3.access-key-id': 'theirs', ...ofTable };
    expect(access!.settings).toEqual(settings);
    server.extras = { config: { 's3.access-key-id': 'newer', ...ofTable } };
    expect(await access!.renew()).toEqual({ ...settings, 's3.access-key-id': 'newer' });
  });
});

describe('OAuthAuthentication', () => {
  it('renews tokens before they expire and when the server rejects one', async () => {
    let tokens = 0;
    let accepted = 'Bearer token-1';
    server.intercept = ({ url, body, authorization }) => {
      if (!url.endsWith('/tokens')) return authorization === accepted ? undefined : { status: 401 };
      expect(body).toBe('grant_type=client_credentials&client_id=me&client_secret=a%26b&scope=catalog');
      accepted = `Bearer token-${++tokens}`;
      return { status: 200, body: { access_token: `token-${tokens}`, expires_in: 100 } };
    };
    const credentials = {
      tokenUrl: `${server.uri}/tokens`,
      clientId: 'me',
      clientSecret: 'a&b',
      scope: 'catalog',
      timeoutMs: 5000,
    };
    const table = await open(new OAuthAuthentication(credentials, { http, clock: machine.clock }));
    await append(table, 10);
    expect(tokens).toBe(1);
    nowMs += 81_000;
    await append(table, 20);
    expect(tokens).toBe(2);
    accepted = 'Bearer nobody has this';
    await append(table, 30);
    expect(tokens).toBe(3);
  });
});
