import { once } from 'node:events';
import { mkdtempSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { connect as connectPlain } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type ConnectionOptions, connect, type TLSSocket } from 'node:tls';
import { afterAll, afterEach, beforeAll, describe, expect, onTestFinished, test, vi } from 'vitest';
import { type Issued, issueCertificate, issueRevocationList } from '../../local/issue-certificate.ts';
import type { Listener, Socket } from '../../std/network.ts';
import { Secret } from '../../std/secret.ts';
import type { TlsSettings } from '../../std/tls-settings.ts';
import { NodeHttpServer } from '../http/node-http.ts';
import { readClientTls } from '../tls/client-tls.ts';
import { readTlsMaterial } from '../tls/tls-material.ts';
import { connectSocket, NodeNetwork } from './node-network.ts';

const DAY_MS = 86_400_000;
const nowMs = Date.now();
const span = { validFromMs: nowMs - DAY_MS, validToMs: nowMs + 30 * DAY_MS };
const ca = await issueCertificate({ subject: [['CN', 'CA']], ...span });
const otherCa = await issueCertificate({ subject: [['CN', 'Other CA']], ...span });
const issue = (name: string, options = {}) =>
  issueCertificate({
    subject: [
      ['O', 'Flotilla'],
      ['CN', name],
    ],
    hosts: ['localhost'],
    issuer: ca,
    ...span,
    ...options,
  });
const broker = await issue('broker');
const alice = await issue('alice');

let directory: string;
let keyFile: string;
let settings: TlsSettings;
const network = new NodeNetwork();
let listener: Listener;
const lines: string[] = [];

beforeAll(async () => {
  directory = mkdtempSync(join(tmpdir(), 'flotilla-tls-'));
  keyFile = join(directory, 'broker.pem');
  writeFileSync(keyFile, broker.key + broker.certificate);
  writeFileSync(join(directory, 'ca.pem'), ca.certificate);
  writeFileSync(
    join(directory, 'crl.pem'),
    await issueRevocationList(ca, [alice], { updatedMs: nowMs - DAY_MS, expiresMs: nowMs + DAY_MS }),
  );
  settings = {
    keyStore: { kind: 'file', path: keyFile, password: undefined },
    keyPassword: undefined,
    trustStore: { kind: 'file', path: join(directory, 'ca.pem'), password: undefined },
    clientAuth: 'required',
    protocols: ['TLSv1.2', 'TLSv1.3'],
    cipherSuites: ['TLS_AES_128_GCM_SHA256', 'ECDHE-ECDSA-AES128-GCM-SHA256'],
    revocationList: undefined,
    allowedChanges: { subject: false, hosts: false },
  };
});
afterEach(() => listener.close());
afterAll(() => rmSync(directory, { recursive: true }));

/** Sends each client its certificate subject, or records the handshake failure. */
async function listen(changes: Partial<TlsSettings> = {}): Promise<Socket[]> {
  const sockets: Socket[] = [];
  lines.length = 0;
  listener = await network.listen({ host: '127.0.0.1', port: 0, tls: { ...settings, ...changes } }, (socket) =>
    socket.secure!((failure) => {
      if (failure !== undefined) lines.push(failure);
      else {
        sockets.push(socket);
        socket.write([Buffer.from('you are '), Buffer.from(socket.certificate?.subject ?? 'nobody')], () => {});
      }
    }),
  );
  return sockets;
}

/** Resolves to the server's response, or to `closed`. */
function ask(options: ConnectionOptions = {}): Promise<{ answer: string; socket: TLSSocket }> {
  const socket = connect({ port: listener.port, ca: ca.certificate, servername: 'localhost', ...options });
  return new Promise((resolve) => {
    socket.on('error', () => {});
    socket.once('data', (bytes) => {
      resolve({ answer: bytes.toString(), socket });
      socket.end();
    });
    socket.once('close', () => resolve({ answer: 'closed', socket }));
  });
}

const as = ({ key, certificate }: { key: string; certificate: string }): ConnectionOptions => ({
  key,
  cert: certificate,
});

/** OpenSSL still uses the real time. */
function setWallClock(timeMs: number): void {
  const now = vi.spyOn(Date, 'now').mockReturnValue(timeMs);
  onTestFinished(() => now.mockRestore());
}

describe('NodeNetwork with TLS', () => {
  test('identifies clients by certificate, also in resumed sessions', async () => {
    const sockets = await listen();
    const socket = connect({ port: listener.port, ca: ca.certificate, servername: 'localhost', ...as(alice) });
    const session = await new Promise<Buffer>((resolve) => socket.once('session', resolve));
    socket.destroy();
    const second = await ask({ ...as(alice), session });
    expect(second.answer).toBe('you are CN=alice,O=Flotilla');
    expect(second.socket.isSessionReused()).toBe(true);
    expect(sockets[1]!.certificate!.expiresMs).toBe(Math.floor(span.validToMs / 1000) * 1000);
  });

  test('rejects missing, untrusted, expired and revoked certificates, and says why', async () => {
    await listen({ revocationList: join(directory, 'crl.pem') });
    const strangers = [
      {},
      as(await issue('eve', { issuer: otherCa })),
      as(await issue('old', { validToMs: nowMs - 1000 })),
      as(alice),
    ];
    for (const stranger of strangers) expect((await ask(stranger)).answer).toBe('closed');
    const bob = await ask(as(await issue('bob')));
    expect(bob.answer).toBe('you are CN=bob,O=Flotilla');
    expect(lines).toEqual([
      expect.stringContaining('The client sent no certificate'),
      'The client certificate is not accepted: UNABLE_TO_VERIFY_LEAF_SIGNATURE',
      'The client certificate is not accepted: CERT_HAS_EXPIRED',
      'The client certificate is not accepted: CERT_REVOKED',
    ]);
  });

  test('with client auth "requested", accepts a missing certificate but not an invalid one', async () => {
    await listen({ clientAuth: 'requested' });
    expect((await ask()).answer).toBe('you are nobody');
    expect((await ask(as(await issue('eve', { issuer: otherCa })))).answer).toBe('closed');
    expect(lines).toEqual(['The client certificate is not accepted: UNABLE_TO_VERIFY_LEAF_SIGNATURE']);
  });

  test('reports clients that use plaintext or a disabled TLS version', async () => {
    await listen({ clientAuth: 'none', protocols: ['TLSv1.3'] });
    const plain = connectPlain({ port: listener.port }, () =>
      plain.write(Buffer.from([0, 0, 0, 9, 0, 18, 0, 0, 0, 0, 0, 1, 0])),
    );
    plain.on('error', () => {});
    await new Promise((resolve) => plain.once('close', resolve));
    await ask({ maxVersion: 'TLSv1.2' });
    const probe = connectPlain({ port: listener.port }, () => probe.destroy());
    while (lines.length < 3) await new Promise((resolve) => setImmediate(resolve));
    expect(lines.pop()).toBe('');
    expect(lines).toEqual([expect.stringContaining('is not using TLS'), expect.stringContaining('versions of TLS')]);
  });

  test('reloads a certificate, unless it is for other hosts or unreadable', async () => {
    const sockets = await listen();
    const shown = async () => (await ask(as(alice))).socket.getPeerX509Certificate()?.serialNumber;
    const first = await shown();
    const replace = async (text: string) => {
      writeFileSync(`${keyFile}.new`, text);
      renameSync(`${keyFile}.new`, keyFile);
      await network.checkCertificates();
    };
    const before = readFileSync(keyFile, 'utf8');
    const renewed = await issue('broker', { validToMs: nowMs + 60 * DAY_MS });
    await replace(renewed.key + renewed.certificate);
    const second = await shown();
    expect(second).not.toBe(first);
    expect(listener.certificate).toMatchObject({ isRefused: false });
    expect(listener.certificate!.expiresMs).toBeGreaterThan(span.validToMs);
    const misnamed = await issue('broker', { hosts: ['b'] });
    for (const bad of ['half a fi', misnamed.key + misnamed.certificate]) {
      await replace(bad);
      expect(await shown()).toBe(second);
      expect(listener.certificate).toMatchObject({ isRefused: true });
    }
    await replace(before);
    expect(await shown()).toBe(first);
    expect(sockets.length).toBe(5);
  });

  test('makes clients re-authenticate within a minute of a trust store change', async () => {
    const sockets = await listen();
    const trust = join(directory, 'ca.pem');
    const client = connect({ port: listener.port, ca: ca.certificate, servername: 'localhost', ...as(alice) });
    await new Promise((resolve) => client.once('data', resolve));
    writeFileSync(trust, otherCa.certificate);
    await network.checkCertificates();
    expect(sockets[0]!.certificate!.expiresMs).toBeLessThanOrEqual(Date.now() + 60_000);
    expect((await ask(as(alice))).answer).toBe('closed');
    client.destroy();
    writeFileSync(trust, ca.certificate);
  });

  test("works with our own clients, which verify the broker's certificate", async () => {
    await listen();
    const { port } = listener;
    const tls = { ca: ca.certificate, key: alice.key, cert: alice.certificate };
    const socket = await connectSocket({ host: 'localhost', port }, 5_000, tls);
    const answer = await new Promise<string>((resolve) => {
      socket.handlers = { data: (chunk) => resolve(Buffer.from(chunk).toString()), closed() {} };
    });
    expect(answer).toBe('you are CN=alice,O=Flotilla');
    socket.destroy();
    await expect(connectSocket({ host: '127.0.0.1', port }, 5_000, tls)).rejects.toThrow(/IP: 127.0.0.1 is not in/);
    await expect(
      connectSocket({ host: 'localhost', port }, 5_000, { ...tls, ca: otherCa.certificate }),
    ).rejects.toThrow();
  });

  test('says what is wrong with the files before it listens', async () => {
    await listen();
    const file = { kind: 'file', path: join(directory, 'absent'), password: undefined } as const;
    const tls = { ...settings, keyStore: file };
    await expect(network.listen({ host: '127.0.0.1', port: 0, tls }, () => {})).rejects.toThrow(
      /ssl.keystore.location=.*absent cannot be read: there is no such file/,
    );
  });

  test('resumes no session whose certificate has expired since', async () => {
    await listen();
    const socket = connect({ port: listener.port, ca: ca.certificate, servername: 'localhost', ...as(alice) });
    const [session] = await once(socket, 'session');
    socket.destroy();
    setWallClock(span.validToMs + 1);
    expect((await ask({ ...as(alice), session })).answer).toBe('closed');
    expect(lines).toEqual(['The client certificate is not accepted: CERT_HAS_EXPIRED']);
  });

  test('fails a handshake if the trust store is replaced during it', async () => {
    const path = join(directory, 'replaced-ca.pem');
    writeFileSync(path, ca.certificate);
    await listen({ trustStore: { kind: 'file', path, password: undefined } });
    const socket = connectPlain({ port: listener.port });
    await once(socket, 'connect');
    await ask(as(alice));
    writeFileSync(path, otherCa.certificate);
    await network.checkCertificates();
    expect((await ask({ ...as(alice), socket })).answer).toBe('closed');
  });

  test('loads a not-yet-valid certificate once it becomes valid', async () => {
    const path = join(directory, 'early.pem');
    writeFileSync(path, broker.key + broker.certificate);
    await listen({ keyStore: { kind: 'file', path, password: undefined } });
    const early = await issue('broker', { validFromMs: nowMs + DAY_MS });
    writeFileSync(path, `${early.key}\n${early.certificate}`);
    await network.checkCertificates();
    expect(listener.certificate).toMatchObject({ isRefused: true });
    setWallClock(nowMs + DAY_MS);
    await network.checkCertificates();
    expect(listener.certificate).toMatchObject({ isRefused: false });
  });
});

test('NodeHttpServer does not treat a resumed session as a client certificate', async () => {
  listener = await new NodeHttpServer().listen({ host: '127.0.0.1', port: 0, tls: settings }, ({ hasCertificate }) =>
    Promise.resolve({ status: hasCertificate ? 200 : 401, contentType: 'text/plain', body: '' }),
  );
  const sessions: Buffer[] = [];
  const get = async (options: ConnectionOptions) => {
    const socket = connect({ port: listener.port, ca: ca.certificate, servername: 'localhost', ...options });
    socket.write('GET /metrics HTTP/1.0\r\n\r\n');
    socket.on('session', (ticket) => sessions.push(ticket));
    return `${await once(socket, 'data')}`.split(' ')[1];
  };
  expect(await get({})).toBe('401');
  expect(await get({ session: sessions[0] })).toBe('401');
  expect(await get(as(alice))).toBe('200');
});

describe('a trust store with only an intermediate CA', async () => {
  const ours = await issue('ours', { isCa: true });
  const theirs = await issue('theirs', { isCa: true });
  const clientOf = async (issuer: Issued): Promise<Issued> => {
    const { key, certificate } = await issue('app', { issuer });
    return { key, certificate: certificate + issuer.certificate };
  };
  const [app, stranger] = [await clientOf(ours), await clientOf(theirs)];
  const trustStore = { kind: 'pem', pieces: [{ text: new Secret(ours.certificate) }] } as const;

  test("accepts that CA's clients, but not those of its sibling or the root", async () => {
    await listen({ trustStore });
    const answers = await Promise.all([app, stranger, alice].map(async (client) => (await ask(as(client))).answer));
    expect(answers).toEqual(['you are CN=app,O=Flotilla', 'closed', 'closed']);
  });

  test('serves our own clients too', async () => {
    const keyStore = { kind: 'pem', pieces: [{ text: new Secret(app.key + app.certificate) }] } as const;
    await listen({ keyStore, clientAuth: 'none' });
    const connectTrusting = ({ certificate: source }: Issued) => {
      const tls = readClientTls({ trustStore: { source, isText: true, password: undefined }, keyStore: undefined });
      return connectSocket({ host: 'localhost', port: listener.port }, 60_000, tls);
    };
    (await connectTrusting(ours)).destroy();
    await expect(connectTrusting(theirs)).rejects.toThrow('issuer certificate');
  });

  test('is rejected with revocation lists, which OpenSSL checks up to the root', async () => {
    await listen();
    const revocationList = join(directory, 'crl.pem');
    await expect(readTlsMaterial({ ...settings, trustStore, revocationList })).rejects.toThrow('Add the root');
  });
});

describe('the default cipher suites', () => {
  const offer = async (ciphers: string): Promise<string> => {
    const socket = connect({
      host: '127.0.0.1',
      port: listener.port,
      ca: ca.certificate,
      servername: 'localhost',
      maxVersion: 'TLSv1.2',
      ciphers,
    });
    onTestFinished(() => void socket.destroy());
    socket.write('GET / HTTP/1.1\r\nHost: localhost\r\n\r\n');
    await once(socket, 'data');
    return socket.getCipher().name;
  };
  const changes = { cipherSuites: [], clientAuth: 'none' } as const;
  const listenForHttp = async (): Promise<void> => {
    const address = { host: '127.0.0.1', port: 0, tls: { ...settings, ...changes } };
    listener = await new NodeHttpServer().listen(address, async () => ({
      status: 200,
      contentType: 'text/plain',
      body: '',
    }));
  };

  test.each([
    ['Kafka', () => listen(changes)],
    ['HTTP', listenForHttp],
  ])('of a listener for %s admit a client that has only a weak one, and report it', async (_, start) => {
    await start();
    expect(await offer('ECDHE-ECDSA-AES256-SHA:ECDHE-ECDSA-CHACHA20-POLY1305')).toContain('CHACHA20');
    expect([...listener.certificate!.weakClients!]).toEqual([]);
    await offer('ECDHE-ECDSA-AES128-SHA');
    expect([...listener.certificate!.weakClients!]).toEqual([
      { address: '127.0.0.1', suite: 'TLS_ECDHE_ECDSA_WITH_AES_128_CBC_SHA' },
    ]);
  });
});
