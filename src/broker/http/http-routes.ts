const GET: readonly string[] = ['GET'];

/** The paths of the HTTP listener, with their methods. */
export const HTTP_ROUTES: ReadonlyMap<string, readonly string[]> = new Map([
  ['/metrics', GET],
  ['/healthz', GET],
  ['/readyz', GET],
  ['/readyz/host', GET],
  ['/status', GET],
  ['/events', GET],
  ['/scrub', GET],
  ['/scrub/now', ['GET', 'POST']],
]);
