import type { Registry } from 'prom-client';
import { registerCounter, registerGauge, type Sample } from './collected-metric.ts';
import type { ListenerSources, MetricSources } from './metric-sources.ts';

const SECONDS_PER_MS = 0.001;

export function registerListenerMetrics(registry: Registry, { listeners }: MetricSources): void {
  const secondsLeft = (
    expiryOf: (certificate: ListenerSources['certificates'][number]['certificate']) => number | undefined,
  ) =>
    function* (): Generator<Sample> {
      for (const { listener, certificate } of listeners.certificates) {
        const expiresMs = expiryOf(certificate);
        if (expiresMs === undefined || expiresMs === Number.POSITIVE_INFINITY) continue;
        yield { labels: { listener }, value: (expiresMs - listeners.wallMs()) * SECONDS_PER_MS };
      }
    };
  registerGauge(
    registry,
    {
      name: 'open_listeners',
      help: 'Listeners that serve other machines without asking who they are',
      watch: 'above 0, unless the network is trusted',
    },
    () => listeners.openCount,
  );
  registerGauge(
    registry,
    {
      name: 'certificate_expiry_seconds',
      help: 'Time until the certificate of a listener ends; negative if it has',
      watch: 'below two weeks',
    },
    secondsLeft(({ expiresMs }) => expiresMs),
  );
  registerGauge(
    registry,
    {
      name: 'revocation_list_expiry_seconds',
      help: 'Time until the revocation list of a listener is out of date',
      watch: 'near 0: every client certificate is refused then',
    },
    secondsLeft(({ revocationListExpiresMs }) => revocationListExpiresMs),
  );
  registerGauge(
    registry,
    { name: 'certificate_refused', help: '1 while there is a newer certificate that can not be used', watch: '1' },
    () =>
      Array.from(listeners.certificates, ({ listener, certificate }) => ({
        labels: { listener },
        value: Number(certificate.isRefused),
      })),
  );
  registerCounter(
    registry,
    {
      name: 'tls_handshakes_total',
      help: 'TLS handshakes of clients, by how they ended',
      watch: 'failed ones: clients that do not trust the broker, or the reverse',
    },
    () => [
      { labels: { outcome: 'done' }, value: listeners.arrivals.handshakesDone },
      { labels: { outcome: 'failed' }, value: listeners.arrivals.handshakesFailed },
    ],
  );
  registerGauge(
    registry,
    {
      name: 'connections_waiting',
      help: 'Clients that wait for their turn to come in',
      watch: 'above 0 for minutes: more clients come than may (`tls.handshakes.per.second.max`)',
    },
    () => listeners.arrivals.waitingCount,
  );
}
