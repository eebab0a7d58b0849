import type { HandlerServices } from '../../broker/handlers/handler-services.ts';
import type { LedShares } from './led-shares.ts';
import type { ShareSessions } from './share-sessions.ts';

export interface ShareServices
  extends Pick<HandlerServices, 'cluster' | 'config' | 'timers' | 'records' | 'responseMemory'> {
  readonly shares: LedShares;
  readonly sessions: ShareSessions;
}
