import { createHash } from 'node:crypto';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { createServer, type IncomingMessage, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { FakeProxy } from '../../../test/fakes/fake-proxy.ts';
import { bareEnvironment } from '../../../test/support/bare-environment.ts';
import type { Credentials } from './credentials.ts';
import { type AwsAccess, type AwsSettings, findAwsAccess } from './find-aws-access.ts';

const EXPIRATION = '2099-01-01T00:00:00Z';
const MACHINE_KEYS = { AccessKeyId: 'machine-id', SecretAccessKey: 'i-secret', Token: 't', Expiration: EXPIRATION };
const VARIABLES = { AWS_ACCESS_KEY_ID: 'env-id', AWS_SECRET_ACCESS_KEY: 'env-secret', AWS_SESSION_TOKEN: 'env-token' };

let home: string;
/** Stands for STS, SSO, a container's agent and the instance's metadata. */
let server: Server;
let endpoint: string;
let requests: string[];
let forms: Record<string, string>[];
let answer: (request: IncomingMessage, form: Record<string, string>) => string | number;

beforeEach(async () => {
  home = mkdtempSync(join(tmpdir(), 'flotilla-credentials-'));
  mkdirSync(join(home, '.aws'));
  [requests, forms, answer] = [[], [], asAws];
  server = createServer(async (request, response) => {
    const body = Buffer.concat(await request.toArray()).toString();
    const form = Object.fromEntries(new URLSearchParams(body));
    requests.push(`${request.method} ${request.url}`);
    forms.push(form);
    const reply = answer(request, form);
    if (typeof reply === 'string') return void response.end(reply);
    const message = `No: ${form.WebIdentityToken}`;
    response
      .writeHead(reply)
      .end(`<ErrorResponse><Error><Code>X</Code><Message>${message}</Message></Error></ErrorResponse>`);
  });
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  endpoint = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
});
afterEach(async () => {
  vi.unstubAllEnvs();
  rmSync(home, { recursive: true });
  await new Promise((resolve) => server.close(resolve).closeAllConnections());
});

function asAws({ method, url }: IncomingMessage, { Action: action }: Record<string, string>): string {
  if (method === 'PUT') return 'metadata-token';
  if (action === undefined) return url?.endsWith('/') ? 'lake-role' : JSON.stringify(MACHINE_KEYS);
  const keys = '<AccessKeyId>role-id</AccessKeyId><SecretAccessKey>s&amp;s</SecretAccessKey>';
  const credentials = `<Credentials>${keys}<SessionToken>t</SessionToken><Expiration>${EXPIRATION}</Expiration></Credentials>`;
  return `<${action}Response><${action}Result>${credentials}</${action}Result></${action}Response>`;
}

function access(variables: Record<string, string> = {}, settings: AwsSettings = {}): Promise<AwsAccess> {
  bareEnvironment(home, {
    AWS_ENDPOINT_URL_STS: endpoint,
    AWS_ENDPOINT_URL_SSO: endpoint,
    AWS_ENDPOINT_URL_SSO_OIDC: endpoint,
    AWS_EC2_METADATA_SERVICE_ENDPOINT: endpoint,
    AWS_EC2_METADATA_DISABLED: 'false',
    ...variables,
  });
  return findAwsAccess(settings, { environment: process.env, usesAwsSdk: true });
}

const find = async (...given: Parameters<typeof access>): Promise<Credentials> =>
  (await access(...given)).credentials();
const write = (name: string, text: string): string => {
  const path = join(home, '.aws', name);
  writeFileSync(path, text);
  return path;
};
const keysOf = (name: string, heading = name): string =>
  `[${heading}]\naws_access_key_id = ${name}-id\naws_secret_access_key=${name}-secret \n`;
const webIdentity = (token: string): Record<string, string> => ({
  AWS_WEB_IDENTITY_TOKEN_FILE: write('token', token),
  AWS_ROLE_ARN: 'arn:aws:iam::1:role/lake',
});

it('prefers properties, then the environment, then files, without calling any service', async () => {
  write('credentials', `# comment\n${keysOf('default')}\n${keysOf('other')}`);
  write('config', keysOf('third', 'profile third'));
  const settings = { 's3.access-key-id': 'set-id', 's3.secret-access-key': 'set-secret' };
  expect(await find(VARIABLES, settings)).toEqual({ accessKeyId: 'set-id', secretAccessKey: 'set-secret' });
  expect(await find(VARIABLES)).toEqual({
    accessKeyId: 'env-id',
    secretAccessKey: 'env-secret',
    sessionToken: 'env-token',
  });
  expect(await find()).toEqual({ accessKeyId: 'default-id', secretAccessKey: 'default-secret' });
  expect((await find({ AWS_PROFILE: 'other' })).accessKeyId).toBe('other-id');
  expect((await find(VARIABLES, { 's3.profile': 'other' })).accessKeyId).toBe('other-id');
  expect((await find({}, { 's3.profile': 'third' })).accessKeyId).toBe('third-id');
  expect(requests).toEqual([]);
});

it('reads the file again when the store refuses its keys', async () => {
  write('credentials', keysOf('old', 'default'));
  const { credentials } = await access();
  const old = await credentials();
  write('credentials', keysOf('new', 'default'));
  expect((await credentials(old)).accessKeyId).toBe('new-id');
});

it('names what is missing or wrong, and no secret', async () => {
  await expect(find({ AWS_EC2_METADATA_DISABLED: 'true' })).rejects.toThrow(
    'There are no credentials for S3. Set one of',
  );
  await expect(access({}, { 's3.access-key-id': 'a' })).rejects.toThrow('s3.secret-access-key is missing');
  await expect(access({ AWS_SECRET_ACCESS_KEY: 'hidden' })).rejects.toThrow(
    /^(?!.*hidden).*AWS_ACCESS_KEY_ID is missing/,
  );
  await expect(access({}, { 's3.access-key-id': 'a', 's3.secret-access-key': 'hidden\n' })).rejects.toThrow(
    /^(?!.*hidden)s3.secret-access-key contains invalid characters/,
  );
  await expect(access({}, { 's3.profile': 'none' })).rejects.toThrow('s3.profile names the profile none');
  await expect(access({ AWS_PROFILE: 'none' })).rejects.toThrow('AWS_PROFILE names the profile none');
  expect(requests).toEqual([]);
});

it("assumes the role of the default profile through the proxy, and never acts as the machine's instead", async () => {
  write(
    'config',
    `[default]\nrole_arn=arn:aws:iam::1:role/lake\nsource_profile=base\n${keysOf('base', 'profile base')}`,
  );
  const proxy = await FakeProxy.start();
  expect((await find({ HTTP_PROXY: proxy.url }).finally(() => proxy.close())).accessKeyId).toBe('role-id');
  expect(proxy.requests).toEqual([`POST ${new URL(endpoint).host}`]);
  expect(forms).toMatchObject([{ Action: 'AssumeRole', RoleArn: 'arn:aws:iam::1:role/lake' }]);
  answer = (request, form) => (form.Action ? 403 : asAws(request, form));
  await expect(find()).rejects.toMatchObject({ kind: 'denied', message: expect.stringContaining('profile default') });
});

it("runs the process of the default profile, and never acts as the machine's role instead", async () => {
  const output = write('output', JSON.stringify({ Version: 1, AccessKeyId: 'process-id', SecretAccessKey: 's' }));
  write('config', `[default]\ncredential_process=cat ${output}\n`);
  expect((await find()).accessKeyId).toBe('process-id');
  rmSync(output);
  await expect(find()).rejects.toThrow('The AWS profile default returned no credentials');
  expect(requests).toEqual([]);
});

it('uses an SSO session', async () => {
  const startUrl = `${endpoint}/start`;
  write('config', `[default]\nsso_start_url=${startUrl}\nsso_region=eu-west-1\nsso_account_id=1\nsso_role_name=lake\n`);
  mkdirSync(join(home, '.aws/sso/cache'), { recursive: true });
  const token = JSON.stringify({ accessToken: 'login', expiresAt: EXPIRATION });
  write(`sso/cache/${createHash('sha1').update(startUrl).digest('hex')}.json`, token);
  const roleCredentials = {
    accessKeyId: 'sso-id',
    secretAccessKey: 's',
    sessionToken: 't',
    expiration: Date.parse(EXPIRATION),
  };
  answer = ({ headers }) => (headers['x-amz-sso_bearer_token'] === 'login' ? JSON.stringify({ roleCredentials }) : 401);
  expect((await find()).accessKeyId).toBe('sso-id');
  expect(requests).toEqual(['GET /federation/credentials?account_id=1&role_name=lake']);
});

it('assumes a role with a web identity, before any default profile', async () => {
  write('credentials', keysOf('default'));
  expect(await find(webIdentity('identity+token'))).toEqual({
    accessKeyId: 'role-id',
    secretAccessKey: 's&s',
    sessionToken: 't',
    expiresMs: Date.parse(EXPIRATION),
  });
  expect(forms).toMatchObject([
    { Action: 'AssumeRoleWithWebIdentity', RoleSessionName: 'flotilla', WebIdentityToken: 'identity+token' },
  ]);
  answer = () => 400;
  await expect(find(webIdentity('hidden'))).rejects.toMatchObject({
    kind: 'denied',
    message: expect.stringMatching(/No: …$/),
  });
  answer = () => 503;
  await expect(find(webIdentity('token'))).rejects.toMatchObject({ kind: 'unavailable' });
});

it('queries instance metadata with a token, or without one if that is unsupported', async () => {
  write('config', '[default]\nregion=eu-west-1\n');
  answer = (request, form) =>
    request.method === 'PUT' || request.headers['x-aws-ec2-metadata-token'] === 'metadata-token'
      ? asAws(request, form)
      : 401;
  expect(await find()).toMatchObject({
    accessKeyId: 'machine-id',
    sessionToken: 't',
    expiresMs: Date.parse(EXPIRATION),
  });
  answer = (request, form) => (request.method === 'PUT' ? 404 : asAws(request, form));
  expect((await find()).accessKeyId).toBe('machine-id');
  answer = () => 'i-secret, not JSON';
  await expect(find()).rejects.toThrow(/^(?!.*i-secret).*no credentials/);
});

it('queries a container agent with its token, also at a URL with a query', async () => {
  answer = (request, form) => (request.headers.authorization === 'agent-token' ? asAws(request, form) : 403);
  const variables = {
    AWS_CONTAINER_CREDENTIALS_FULL_URI: `${endpoint}/v1/credentials?id=7`,
    AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE: write('agent-token', 'agent-token'),
  };
  expect((await find(variables)).accessKeyId).toBe('machine-id');
  expect(requests).toEqual(['GET /v1/credentials?id=7']);
});

it('takes region and endpoint from properties, the environment or the profile', async () => {
  const at = (path: string): string => `${endpoint}/${path}`;
  const services = `[profile own]\nservices=mine\n[services mine]\ns3 =\n  endpoint_url = ${at('service')}\n`;
  write('config', `[default]\nregion=eu-west-1\nendpoint_url=${at('profile')}\n${services}`);
  expect(await access()).toMatchObject({ region: 'eu-west-1', endpoint: at('profile') });
  expect(await access(VARIABLES)).toMatchObject({ region: 'eu-west-1', endpoint: at('profile') });
  expect((await access({ AWS_PROFILE: 'own' })).endpoint).toBe(at('service'));
  const all = { AWS_REGION: 'us-west-2', AWS_ENDPOINT_URL: at('all') };
  expect(await access(all)).toMatchObject({ region: 'us-west-2', endpoint: at('all') });
  expect((await access({ ...all, AWS_ENDPOINT_URL_S3: at('s3') })).endpoint).toBe(at('s3'));
  expect((await access({ ...all, AWS_IGNORE_CONFIGURED_ENDPOINT_URLS: 'true' })).endpoint).toBeUndefined();
  const settings = { 's3.region': 'ap-south-1', 's3.endpoint': at('set') };
  expect(await access(all, settings)).toMatchObject({ region: 'ap-south-1', endpoint: at('set') });
});
