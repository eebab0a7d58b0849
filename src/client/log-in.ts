/** The client side of SASL. With SCRAM, the broker must also prove that it knows the password. */
import { ErrorCode } from '../kafka-protocol/error-codes.ts';
import { saslAuthenticateApi } from '../kafka-protocol/messages/sasl-authenticate.ts';
import { saslHandshakeApi } from '../kafka-protocol/messages/sasl-handshake.ts';
import { writePlainMessage } from '../kafka-protocol/sasl/plain-message.ts';
import { PRINTABLE_RANDOM_BYTES, printableRandom } from '../kafka-protocol/sasl/printable-random.ts';
import {
  clientProof,
  keysOf,
  SCRAM_MECHANISMS,
  type ScramMechanism,
  saltPassword,
  serverSignature,
} from '../kafka-protocol/sasl/scram-keys.ts';
import {
  authMessage,
  readServerFinal,
  readServerFirst,
  writeClientFinal,
  writeClientFirst,
} from '../kafka-protocol/sasl/scram-messages.ts';
import type { Random } from '../std/environment.ts';
import type { Secret } from '../std/secret.ts';
import type { Connection } from './connection.ts';
import { RequestError } from './request-error.ts';

export const CLIENT_MECHANISMS: readonly string[] = ['PLAIN', ...SCRAM_MECHANISMS.map(({ name }) => name)];

export interface Credentials {
  /** One of {@link CLIENT_MECHANISMS}. */
  readonly mechanism: string;
  readonly user: string;
  readonly password: Secret;
}

interface LoginOptions {
  readonly random: Random;
  readonly timeoutMs: number;
}

type Send = (token: Uint8Array) => Promise<Uint8Array>;

/** Limits the CPU time that a hostile broker can demand. */
const ITERATIONS_MAX = 1_000_000;

/** Returns the session lifetime in milliseconds, or 0 for unlimited. Throws {@link RequestError} if rejected. */
export async function logIn(
  connection: Connection,
  credentials: Credentials,
  { random, timeoutMs }: LoginOptions,
): Promise<number> {
  const { mechanism, user, password } = credentials;
  const subject = `Authentication as ${user}`;
  const { errorCode, mechanisms } = await connection.request(saslHandshakeApi, 1, { mechanism }, timeoutMs);
  if (errorCode !== ErrorCode.NONE) {
    throw new RequestError(
      subject,
      errorCode,
      `the listener supports ${mechanisms.join(', ') || 'no SASL mechanisms'}`,
    );
  }
  let sessionMs = 0;
  const send: Send = async (authBytes) => {
    const answer = await connection.request(saslAuthenticateApi, 1, { authBytes }, timeoutMs);
    if (answer.errorCode !== ErrorCode.NONE) throw new RequestError(subject, answer.errorCode, answer.errorMessage);
    sessionMs = answer.sessionLifetimeMs;
    return answer.authBytes;
  };
  const scram = SCRAM_MECHANISMS.find(({ name }) => name === mechanism);
  if (scram === undefined) await send(writePlainMessage(user, password.reveal()));
  else await proveByScram(scram, { user, password: password.reveal(), random, send });
  return sessionMs;
}

async function proveByScram(
  mechanism: ScramMechanism,
  { user, password, random, send }: { user: string; password: string; random: Random; send: Send },
): Promise<void> {
  const nonce = printableRandom(random.bytes(PRINTABLE_RANDOM_BYTES));
  const { header, bare } = writeClientFirst(user, nonce);
  const serverFirst = await send(Buffer.from(header + bare));
  const challenge = readServerFirst(serverFirst);
  if (challenge === undefined || !challenge.nonce.startsWith(nonce) || challenge.iterations > ITERATIONS_MAX) {
    throw new Error(`The broker sent an invalid SCRAM challenge for user ${user}`);
  }
  const salted = saltPassword(mechanism, password, challenge);
  const withoutProof = writeClientFinal(header, challenge.nonce);
  const signed = authMessage(bare, Buffer.from(serverFirst).toString(), withoutProof);
  const proof = Buffer.from(clientProof(mechanism, salted, signed)).toString('base64');
  const signature = readServerFinal(await send(Buffer.from(`${withoutProof},p=${proof}`)));
  const expected = serverSignature(mechanism, keysOf(mechanism, salted).serverKey, signed);
  if (signature === undefined || !Buffer.from(expected).equals(signature)) {
    throw new RequestError(
      `Authentication as ${user}`,
      ErrorCode.SASL_AUTHENTICATION_FAILED,
      'the server failed to prove that it knows the password, and may be an impostor',
    );
  }
}
