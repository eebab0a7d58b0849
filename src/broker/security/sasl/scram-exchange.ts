/**
 * SCRAM (RFC 5802). Stricter than Kafka: the client must echo the nonce and header, and an unknown user fails only at
 * the last step, like a wrong password.
 */
import {
  isProof,
  type ScramKeys,
  type ScramMechanism,
  serverSignature,
} from '../../../kafka-protocol/sasl/scram-keys.ts';
import {
  authMessage,
  type ClientFirst,
  readClientFinal,
  readClientFirst,
  type ServerFirst,
  writeServerFirst,
} from '../../../kafka-protocol/sasl/scram-messages.ts';
import { type Exchange, type Proof, refused, type Step } from './exchange.ts';

export interface ScramUser extends ScramKeys {
  readonly salt: Uint8Array;
  readonly iterations: number;
  /** Undefined for the decoy of an unknown user. */
  readonly proof: Proof | undefined;
}

export interface ScramServer {
  readonly mechanism: ScramMechanism;
  find(user: string): ScramUser;
  /** Unique, printable and without commas. */
  nonce(): string;
}

interface Begun {
  readonly first: ClientFirst;
  readonly sent: ServerFirst;
  readonly user: ScramUser;
}

export function scramExchange(server: ScramServer): Exchange {
  return (token) => {
    const first = readClientFirst(token);
    if (first === undefined) return refused(undefined, 'It sent no first message of SCRAM');
    const user = server.find(first.user);
    const sent = { nonce: first.nonce + server.nonce(), salt: user.salt, iterations: user.iterations };
    const next: Exchange = (answer) => finish(server.mechanism, { first, sent, user }, answer);
    return { kind: 'challenge', answer: Buffer.from(writeServerFirst(sent)), next };
  };
}

function finish(mechanism: ScramMechanism, { first, sent, user }: Begun, token: Uint8Array): Step {
  const final = readClientFinal(token);
  const no = (cause: string): Step => refused(first.user, cause);
  if (final === undefined) return no('It sent no final message of SCRAM');
  // librdkafka before 2.6.1, and so many kcat builds, prepends its own nonce a second time.
  const isNonce = final.nonce === sent.nonce || final.nonce === first.nonce + sent.nonce;
  if (!isNonce || final.header !== first.header) return no('It answers to another challenge');
  const signed = authMessage(first.bare, writeServerFirst(sent), final.withoutProof);
  const isRight = isProof(mechanism, final.proof, { storedKey: user.storedKey, authMessage: signed });
  if (first.isToken) return no('It has a delegation token, which are not served');
  if (user.proof === undefined) return no('Unknown user');
  if (!isRight) return no('Wrong password');
  if (first.authorizationId !== '' && first.authorizationId !== first.user) {
    return no('It wants to act as another user');
  }
  const signature = serverSignature(mechanism, user.serverKey, signed);
  return { kind: 'proven', answer: Buffer.from(`v=${Buffer.from(signature).toString('base64')}`), proof: user.proof };
}
