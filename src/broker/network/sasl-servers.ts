/** Builds each listener's SASL server from the configuration and the users in the metadata. */

import { SCRAM_MECHANISMS } from '../../kafka-protocol/sasl/scram-keys.ts';
import { assert } from '../../std/assert.ts';
import type { Clock, Random, Timers } from '../../std/environment.ts';
import type { Log } from '../../std/log.ts';
import type { BrokerConfig } from '../config/broker-config.ts';
import { securityOf } from '../config/listener.ts';
import { listenerProperty } from '../config/listener-properties.ts';
import { providerSslOptions, tokenRulesOf } from '../config/listener-sasl.ts';
import { type BootstrapUser, parseBootstrapUsers } from '../security/sasl/bootstrap-users.ts';
import { checkScramPassword } from '../security/sasl/check-scram-password.ts';
import type { Exchange, Proof } from '../security/sasl/exchange.ts';
import type { LoginObserver } from '../security/sasl/login-observer.ts';
import type { MechanismName } from '../security/sasl/mechanisms.ts';
import { oauthExchange } from '../security/sasl/oauth-exchange.ts';
import { isPassword, plainExchange } from '../security/sasl/plain-exchange.ts';
import { parsePlainUsers } from '../security/sasl/plain-users.ts';
import { RefusalDelays } from '../security/sasl/refusal-delays.ts';
import type { SaslServer } from '../security/sasl/sasl-session.ts';
import { type ScramServer, scramExchange } from '../security/sasl/scram-exchange.ts';
import { type KnownUsers, ScramUsers } from '../security/sasl/scram-users.ts';
import { TokenVerifier } from '../security/sasl/token-verifier.ts';

/** A new cluster's initial users. Undefined if there are none and no listener uses SASL. */
export function firstUsersOf(config: BrokerConfig): readonly BootstrapUser[] | undefined {
  const given = config['sasl.bootstrap.credentials'];
  if (given !== undefined) return parseBootstrapUsers(given.reveal());
  return config.listeners.some(({ name }) => securityOf(config, name).isSasl) ? [] : undefined;
}

export type ReadKeySet = (address: string, sslOptions: Readonly<Record<string, string>>) => Promise<Uint8Array>;

export interface SaslServersOptions {
  readonly config: BrokerConfig;
  readonly users: () => KnownUsers;
  readonly clock: Clock;
  readonly timers: Timers;
  readonly random: Random;
  readonly observer: LoginObserver;
  readonly log: Log;
  /** Loads the JWKS. Undefined in environments without OAUTHBEARER support. */
  readonly readKeySet: ReadKeySet | undefined;
}

export class SaslServers {
  readonly refusals: RefusalDelays;
  readonly #options: SaslServersOptions;
  readonly #scramUsers: ScramUsers;
  /** A random per-process key for {@link plainExchange}. */
  readonly #key: Uint8Array;
  readonly #servers: ReadonlyMap<string, SaslServer>;
  /** The mechanisms of all listeners. */
  readonly #scramServers = new Map<string, ScramServer>();
  readonly #verifiers: TokenVerifier[] = [];
  /** Listener → user → password. */
  #plainUsers: ReadonlyMap<string, ReadonlyMap<string, string>>;

  constructor(options: SaslServersOptions) {
    const { config, clock, timers, random } = options;
    this.#options = options;
    this.#scramUsers = new ScramUsers({ known: options.users, random });
    this.#key = random.bytes(32);
    this.refusals = new RefusalDelays({ clock, timers, firstMs: config['connection.failed.authentication.delay.ms'] });
    const listeners = config.listeners.filter(({ name }) => securityOf(config, name).isSasl);
    const withPlain = listeners.filter(({ name: listener }) =>
      listenerProperty(config, 'sasl.enabled.mechanisms', { listener })!.includes('PLAIN'),
    );
    this.#plainUsers = new Map(withPlain.map(({ name }) => [name, plainUsersOf(config, name)!]));
    this.#servers = new Map(listeners.map(({ name }) => [name, this.#create(name)]));
  }

  /** Undefined if the listener does not use SASL. */
  of(listener: string): SaslServer | undefined {
    return this.#servers.get(listener);
  }

  /** Reloads the PLAIN users. Sessions of removed users become invalid. */
  reloadUsers(config: BrokerConfig): void {
    this.#plainUsers = new Map(
      [...this.#plainUsers].map(([name, users]) => [name, plainUsersOf(config, name) ?? users]),
    );
  }

  /** For clients of HTTP, who count as the users of any listener. */
  get checkPassword(): ((user: string, password: string) => Promise<Proof | undefined>) | undefined {
    if (this.#plainUsers.size + this.#scramServers.size === 0) return undefined;
    return async (user, password) => {
      const isValid = (): boolean =>
        [...this.#plainUsers.values()].some((users) => isPassword(this.#key, password, users.get(user)));
      let proof: Proof | undefined = isValid() ? { user, isValid } : undefined;
      for (const server of this.#scramServers.values()) proof ??= await checkScramPassword(server, user, password);
      return proof;
    };
  }

  get checkToken(): ((token: string) => Promise<Proof | undefined>) | undefined {
    if (this.#verifiers.length === 0) return undefined;
    return async (token) => {
      const results = await Promise.all(this.#verifiers.map((verifier) => verifier.verify(token)));
      return results.find((result) => 'expiresAtMs' in result);
    };
  }

  #create(listener: string): SaslServer {
    const { config, clock, observer } = this.#options;
    const mechanisms = listenerProperty(config, 'sasl.enabled.mechanisms', { listener })!;
    return {
      listener,
      mechanisms: new Map(mechanisms.map((mechanism) => [mechanism, this.#exchangeOf(listener, mechanism)])),
      sessionMsMax: listenerProperty(config, 'connections.max.reauth.ms', { listener }),
      requestBytesMax: listenerProperty(config, 'sasl.server.max.receive.size', { listener }),
      clock,
      refusals: this.refusals,
      observer,
    };
  }

  #exchangeOf(listener: string, mechanism: MechanismName): () => Exchange {
    if (mechanism === 'PLAIN') {
      const users = { passwordOf: (user: string) => this.#plainUsers.get(listener)?.get(user), key: this.#key };
      return () => plainExchange(users);
    }
    if (mechanism === 'OAUTHBEARER') {
      const verifier = tokenVerifierOf(this.#options, listener);
      this.#verifiers.push(verifier);
      return () => oauthExchange((token) => verifier.verify(token));
    }
    const server = this.#scramUsers.server(SCRAM_MECHANISMS.find(({ name }) => name === mechanism)!);
    this.#scramServers.set(mechanism, server);
    return () => scramExchange(server);
  }
}

/** Passwords by user; undefined if the listener has no JAAS config. */
function plainUsersOf(config: BrokerConfig, listener: string): ReadonlyMap<string, string> | undefined {
  const users = listenerProperty(config, 'sasl.jaas.config', { listener, mechanism: 'PLAIN' });
  return users && parsePlainUsers(users.reveal());
}

/** Loads the keys eagerly, so that problems are logged before the first client authenticates. */
function tokenVerifierOf({ config, clock, log, readKeySet }: SaslServersOptions, listener: string): TokenVerifier {
  const address = listenerProperty(config, 'sasl.oauthbearer.jwks.endpoint.url', {
    listener,
    mechanism: 'OAUTHBEARER',
  });
  assert(readKeySet !== undefined && address !== undefined, 'OAUTHBEARER needs a JWKS URL and a way to read it');
  const rules = tokenRulesOf(config, listener);
  const sslOptions = providerSslOptions(config, listener);
  const verifier = new TokenVerifier({ rules, readKeys: () => readKeySet(address, sslOptions), clock, log });
  void verifier.refresh();
  return verifier;
}
