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
      help: 'Listeners that accept remote clients without authentication',
      watch: 'above 0, unless the network is trusted',
    },
    () => listeners.openCount,
  );
  registerGauge(
    registry,
    {
      name: 'certificate_expiry_seconds',
      help: "Time until a listener's certificate expires; negative once expired",
      watch: 'below two weeks',
    },
    secondsLeft(({ expiresMs }) => expiresMs),
  );
  registerGauge(
    registry,
    {
      name: 'revocation_list_expiry_seconds',
      help: "Time until a listener's revocation list expires",
      watch: 'near 0: after expiry, all client certificates are rejected',
    },
    secondsLeft(({ revocationListExpiresMs }) => revocationListExpiresMs),
  );
  registerGauge(
    registry,
    { name: 'certificate_refused', help: '1 while a replacement certificate cannot be loaded', watch: '1' },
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
      help: 'Client TLS handshakes, by outcome',
      watch: 'failures: a client does not trust the broker, or the reverse',
    },
    () => [
      { labels: { outcome: 'done' }, value: listeners.admission.handshakesDone },
      { labels: { outcome: 'failed' }, value: listeners.admission.handshakesFailed },
    ],
  );
  registerGauge(
    registry,
    {
      name: 'connections_waiting',
      help: 'Connections queued for admission',
      watch: 'above 0 for minutes: clients connect faster than allowed (`tls.handshakes.per.second.max`)',
    },
    () => listeners.admission.waitingCount,
  );
}
