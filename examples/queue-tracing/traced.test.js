import assert from 'node:assert/strict';
import { test } from 'node:test';
import { context, propagation, SpanStatusCode, trace } from '@opentelemetry/api';
import { AsyncLocalStorageContextManager } from '@opentelemetry/context-async-hooks';
import { W3CTraceContextPropagator } from '@opentelemetry/core';
import { InMemorySpanExporter, SimpleSpanProcessor, TracerProvider } from '@opentelemetry/sdk-trace';
import { startWorker } from 'flotilla/queue';
import { startBroker } from 'flotilla/testing';
import { traced, traceHeaders } from './traced.js';

const exporter = new InMemorySpanExporter();
context.setGlobalContextManager(new AsyncLocalStorageContextManager());
propagation.setGlobalPropagator(new W3CTraceContextPropagator());
trace.setGlobalTracerProvider(new TracerProvider({ spanProcessors: [new SimpleSpanProcessor({ exporter })] }));
const tracer = trace.getTracer('shop');

test("each attempt continues the producer's trace, even one that hangs", async (t) => {
  const cluster = await startBroker({ topics: { emails: 1 } });
  t.after(() => cluster.stop());
  await tracer.startActiveSpan('checkout', async (span) => {
    await cluster.produce('emails', [{ value: 'receipt', headers: traceHeaders() }]);
    span.end();
  });

  const worker = await startWorker(
    { brokers: cluster.brokers, topic: 'emails', group: 'mailer', backoffMs: 100, timeoutMs: 200 },
    traced(({ attempt }) => (attempt === 1 ? new Promise(() => {}) : tracer.startSpan('send').end())),
  );
  await cluster.waitForLag('mailer').finally(worker.stop);

  const [checkout, first, send, second] = exporter.getFinishedSpans();
  const idOf = (span) => span.spanContext().spanId;
  const parentOf = (span) => span.parentSpanContext.spanId;
  assert.deepEqual([first, second, send].map(parentOf), [checkout, checkout, second].map(idOf));
  assert.deepEqual([first.status.code, second.status.code], [SpanStatusCode.ERROR, SpanStatusCode.UNSET]);
});
