/** Runs fake-gcs-server and Azurite on loopback, in memory. */
import { ContainerClient, ContainerSASPermissions, StorageSharedKeyCredential } from '@azure/storage-blob';
import { accepts } from '../../support/accepts.ts';
import { claimPorts } from '../../support/claim-ports.ts';
import { type ServerProcess, startServer } from '../server-process.ts';

type Settings = Readonly<Record<string, string>>;

interface Server extends ServerProcess {
  readonly port: number;
}

export interface Emulator extends Server {
  readonly settings: Settings;
  urlOf(bucket: string): string;
  makeBucket(bucket: string): Promise<unknown>;
  /** The settings that a catalog would send. */
  vend(bucket: string): Promise<Settings>;
}

export const EMULATOR_SECRET = Buffer.from('the secret of the emulators').toString('base64');

export async function startFakeGcs(): Promise<Emulator> {
  const server = await start('fake-gcs-server', '-scheme http -host 127.0.0.1 -backend memory -port'.split(' '));
  const endpoint = `http://127.0.0.1:${server.port}`;
  const settings = { 'gcs.service.host': endpoint, 'gcs.oauth2.token': EMULATOR_SECRET };
  return {
    ...server,
    settings,
    urlOf: (bucket) => `gs://${bucket}`,
    makeBucket: (name) => fetch(`${endpoint}/storage/v1/b`, { method: 'POST', body: JSON.stringify({ name }) }),
    vend: async () => settings,
  };
}

export async function startAzurite(): Promise<Emulator> {
  const options = '--disableTelemetry --skipApiVersionCheck --inMemoryPersistence --blobHost 127.0.0.1 --blobPort';
  const server = await start('azurite-blob', options.split(' '));
  const endpoint = `http://127.0.0.1:${server.port}/acme`;
  const container = (name: string): ContainerClient =>
    new ContainerClient(`${endpoint}/${name}`, new StorageSharedKeyCredential('acme', EMULATOR_SECRET));
  return {
    ...server,
    settings: { 'adls.connection-string': `AccountName=acme;AccountKey=${EMULATOR_SECRET};BlobEndpoint=${endpoint}` },
    urlOf: (bucket) => `abfss://${bucket}@acme.dfs.core.windows.net`,
    makeBucket: (name) => container(name).create(),
    async vend(bucket) {
      const grant = { permissions: ContainerSASPermissions.parse('rwdl'), expiresOn: new Date(Date.now() + 3_600_000) };
      return {
        'adls.connection-string.acme.dfs.core.windows.net': endpoint,
        'adls.sas-token.acme.dfs.core.windows.net': new URL(await container(bucket).generateSasUrl(grant)).search,
      };
    },
  };
}

/** The port is appended to `args`. */
async function start(command: string, args: readonly string[]): Promise<Server> {
  const { ports, release } = await claimPorts(1);
  const port = ports[0]!;
  const env = { PATH: process.env.PATH, AZURITE_ACCOUNTS: `acme:${EMULATOR_SECRET}` };
  const server = await startServer([command, ...args, `${port}`], () => accepts(port), { env, stdio: 'ignore' });
  return { ...server, port, stop: () => server.stop().then(release) };
}
