import type { Clock } from '../../std/environment.ts';
import type { ListenerConnections } from '../../std/network.ts';
import { clientName, heaviestOf } from '../limits/holders.ts';
import type { Limit } from '../limits/limit.ts';
import { LimitMeter } from '../limits/limit-meter.ts';

function httpLimit(name: string, listener: string, max: number): Limit & { readonly setBy: number } {
  return {
    name,
    code: 'connection-limit',
    unit: `connections to ${listener}`,
    per: 'broker',
    setBy: max,
    cause: 'A program may open a connection for each request',
    consequence: 'The heaviest address makes room, with an idle connection if it has one',
    remedy: `Let that program reuse its connections. If the limit is below ${max}, raise the broker's ulimit -n`,
  };
}

export const HTTP_CONNECTIONS = httpLimit('http-connections', 'http.listener', 256);
export const REGISTRY_CONNECTIONS = httpLimit('registry-connections', 'schema.registry.listener', 4096);

/** The meter of an HTTP listener, which may open later. */
export class HttpMeter {
  readonly meter: LimitMeter;
  #connections: ListenerConnections | undefined;

  constructor(limit: Limit, clock: Clock) {
    this.meter = new LimitMeter(limit, clock, () => {
      if (this.#connections === undefined) return undefined;
      const hosts = this.#connections.hosts();
      return { used: hosts.length, max: this.#connections.max, heaviest: () => heaviestOf(hosts, nameOf) };
    });
  }

  watch(connections: ListenerConnections | undefined): void {
    this.#connections = connections;
    connections?.observe({
      evicted: () => this.meter.evicted(),
      rejected: (host) => this.meter.rejected(nameOf(host)),
    });
  }
}

function nameOf(clientHost: string): string {
  return clientName({ clientHost });
}
