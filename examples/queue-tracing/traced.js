import { tracingChannel } from 'node:diagnostics_channel';
import { context, propagation, ROOT_CONTEXT, SpanKind, SpanStatusCode, trace } from '@opentelemetry/api';

const tracer = trace.getTracer('queue');
const headerGetter = { keys: Object.keys, get: (headers, name) => headers[name]?.toString() };
const spans = new WeakMap();

// The channel also tells of an attempt that has timed out, whose handler may never return.
tracingChannel('flotilla.queue.job').subscribe({
  error: ({ job, error }) => spans.get(job)?.setStatus({ code: SpanStatusCode.ERROR, message: String(error) }),
  asyncEnd: ({ job }) => spans.get(job)?.end(),
});

/** The headers for a new job. OpenTelemetry's instrumentation of kafkajs adds the same by itself. */
export function traceHeaders() {
  const headers = {};
  propagation.inject(context.active(), headers);
  return headers;
}

export function traced(handler) {
  return (job) => {
    const parent = propagation.extract(ROOT_CONTEXT, job.headers, headerGetter);
    return tracer.startActiveSpan(`process ${job.topic}`, { kind: SpanKind.CONSUMER }, parent, (span) => {
      spans.set(job, span);
      return handler(job);
    });
  };
}
