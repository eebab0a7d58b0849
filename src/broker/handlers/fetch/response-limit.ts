import type { RequestContext } from '../../network/dispatch.ts';
import type { HandlerServices } from '../handler-services.ts';

/** How many bytes of records a response may carry now. Its first batch can be larger. */
export function responseLimit(
  { config, responseMemory }: Pick<HandlerServices, 'config' | 'responseMemory'>,
  context: RequestContext,
  requestedBytes: number,
): number {
  return Math.min(
    Math.max(0, requestedBytes),
    config['fetch.max.bytes'],
    context.fetchBytesMax,
    responseMemory.availableBytes,
  );
}
