import type { AnyApi, Api } from '../../kafka-protocol/api.ts';
import type { Fields, FieldType } from '../../kafka-protocol/schema.ts';
import { Histogram } from '../../std/histogram.ts';
import type { RequestObserver } from '../network/request-observer.ts';

export class ApiMetrics {
  readonly apiName: string;
  readonly latency = new Histogram();
  /** One count per error code field, so a response for three partitions counts three times. */
  readonly errorCounts = new Map<number, number>();
  readonly visitErrorCodes: VisitErrorCodes;
  readonly countErrorCode = (errorCode: number): void => {
    this.errorCounts.set(errorCode, (this.errorCounts.get(errorCode) ?? 0) + 1);
  };

  constructor(api: AnyApi) {
    this.apiName = api.name;
    this.visitErrorCodes = errorCodeVisitor(api);
  }
}

export class RequestMetrics implements RequestObserver {
  requestBytes = 0;
  responseBytes = 0;
  connectionsOpened = 0;
  connectionsOpen = 0;
  connectionsRefused = 0;
  readonly #apis = new Map<number, ApiMetrics>();

  apis(): Iterable<ApiMetrics> {
    return this.#apis.values();
  }

  answered(api: AnyApi, response: unknown, latencyMs: number, requestBytes: number): void {
    let metrics = this.#apis.get(api.key);
    if (metrics === undefined) {
      metrics = new ApiMetrics(api);
      this.#apis.set(api.key, metrics);
    }
    this.requestBytes += requestBytes;
    metrics.latency.observe(latencyMs);
    if (response !== undefined) metrics.visitErrorCodes(response, metrics.countErrorCode);
  }

  sent(sizeBytes: number): void {
    this.responseBytes += sizeBytes;
  }

  connectionOpened(): void {
    this.connectionsOpened++;
    this.connectionsOpen++;
  }

  connectionClosed(): void {
    this.connectionsOpen--;
  }
  connectionRefused(): void {
    this.connectionsRefused++;
  }
}

/** Calls back for every field named errorCode of a response. */
type VisitErrorCodes = (response: unknown, visit: (errorCode: number) => void) => void;

const VISITS_NOTHING: VisitErrorCodes = () => {};

/** Finds the error codes in a response from its schema, so that handlers need not report them. */
function errorCodeVisitor(api: AnyApi): VisitErrorCodes {
  return structVisitor((api as unknown as Api).response.fields) ?? VISITS_NOTHING;
}

function structVisitor(fields: Fields): VisitErrorCodes | undefined {
  const hasErrorCode = fields.errorCode !== undefined;
  const children: [string, VisitErrorCodes][] = [];
  for (const [name, { type }] of Object.entries(fields)) {
    const visitor = valueVisitor(type);
    if (visitor !== undefined) children.push([name, visitor]);
  }
  if (!hasErrorCode && children.length === 0) return undefined;
  return (value, visit) => {
    const struct = value as Readonly<Record<string, unknown>>;
    if (hasErrorCode) visit((struct.errorCode as number | undefined) ?? 0);
    for (const [name, visitor] of children) if (struct[name] !== undefined) visitor(struct[name], visit);
  };
}

function valueVisitor(type: FieldType): VisitErrorCodes | undefined {
  if (type.kind === 'struct') return structVisitor(type.fields);
  if (type.kind !== 'array') return undefined;
  const element = valueVisitor(type.element);
  if (element === undefined) return undefined;
  return (value, visit) => {
    if (value !== null) for (const item of value as readonly unknown[]) element(item, visit);
  };
}
