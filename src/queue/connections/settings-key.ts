import { entryOf } from '../../std/entry-of.ts';
import type { ClientOptions } from '../queue.d.cts';

const identities = new WeakMap<object, number>();
let identityCount = 0;

/** Equal only for options that may use each other's connections. It holds their secrets, and must not be shown. */
export function settingsKey({ brokers, clientId, ssl, sasl }: ClientOptions): string {
  const login = sasl && [sasl.mechanism.toUpperCase(), sasl.username, sasl.password];
  // The copy notices a change of options that are an instance of a class.
  const tls = typeof ssl === 'object' && ssl !== null ? [ssl, { ...ssl }] : Boolean(ssl);
  return JSON.stringify(contentOf([brokers, clientId, login, tls]));
}

/** Functions and objects such as a SecureContext hide what they hold, so each is equal only to itself. */
function contentOf(value: unknown): unknown {
  if (!isObject(value)) return `${typeof value} ${String(value)}`;
  if (Array.isArray(value)) return value.map(contentOf);
  if (ArrayBuffer.isView(value))
    return { bytes: Buffer.from(value.buffer, value.byteOffset, value.byteLength).toString('base64') };
  if (!isPlain(value)) return entryOf(identities, value, () => identityCount++);
  const names = Object.getOwnPropertyNames(value).sort();
  return { fields: names.map((name) => [name, contentOf(Reflect.get(value, name))]) };
}

function isObject(value: unknown): value is object {
  return Object(value) === value;
}

/** Also for an object from outside jest's sandbox, which has another `Object.prototype`. */
function isPlain(value: object): boolean {
  const prototype: object | null = Object.getPrototypeOf(value);
  return prototype === null || (Object.getPrototypeOf(prototype) === null && Object.hasOwn(prototype, 'isPrototypeOf'));
}
