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
import type { Exchange } from '../security/sasl/exchange.ts';
import type { LoginObserver } from '../security/sasl/login-observer.ts';
import type { MechanismName } from '../security/sasl/mechanisms.ts';
import { oauthExchange } from '../security/sasl/oauth-exchange.ts';
import { plainExchange } from '../security/sasl/plain-exchange.ts';
import { parsePlainUsers } from '../security/sasl/plain-users.ts';
import { RefusalDelays } from '../security/sasl/refusal-delays.ts';
import type { SaslServer } from '../security/sasl/sasl-session.ts';
import { scramExchange } from '../security/sasl/scram-exchange.ts';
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
  readonly #options: SaslServersOptions;
  readonly #scramUsers: ScramUsers;
  /** A random per-process key for {@link plainExchange}. */
  readonly #key: Uint8Array;
  readonly #servers: ReadonlyMap<string, SaslServer>;
  /** Listener → user → password. */
  #plainUsers: ReadonlyMap<string, ReadonlyMap<string, string>>;

  constructor(options: SaslServersOptions) {
    const { config, clock, timers, random } = options;
    this.#options = options;
    this.#scramUsers = new ScramUsers({ known: options.users, random });
    this.#key = random.bytes(32);
    const refusals = new RefusalDelays({ clock, timers, firstMs: config['connection.failed.authentication.delay.ms'] });
    const listeners = config.listeners.filter(({ name }) => securityOf(config, name).isSasl);
    const withPlain = listeners.filter(({ name: listener }) =>
      listenerProperty(config, 'sasl.enabled.mechanisms', { listener })!.includes('PLAIN'),
    );
    this.#plainUsers = new Map(withPlain.map(({ name }) => [name, plainUsersOf(config, name)!]));
    this.#servers = new Map(listeners.map(({ name }) => [name, this.#create(name, refusals)]));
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

  #create(listener: string, refusals: RefusalDelays): SaslServer {
    const { config, clock, observer } = this.#options;
    const mechanisms = listenerProperty(config, 'sasl.enabled.mechanisms', { listener })!;
    return {
      listener,
      mechanisms: new Map(mechanisms.map((mechanism) => [mechanism, this.#exchangeOf(listener, mechanism)])),
      sessionMsMax: listenerProperty(config, 'connections.max.reauth.ms', { listener }),
      requestBytesMax: listenerProperty(config, 'sasl.server.max.receive.size', { listener }),
      clock,
      refusals,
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
      return () => oauthExchange((token) => verifier.verify(token));
    }
    const server = this.#scramUsers.server(SCRAM_MECHANISMS.find(({ name }) => name === mechanism)!);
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
