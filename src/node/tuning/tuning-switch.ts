/** Tuning relies on internals of Node and V8, so it is limited to the versions on which its tests have run. */
export const TUNED_VERSIONS: readonly number[] = [26];

/** Undefined if tuning is on. */
export function whyUntuned({ env, version }: Pick<NodeJS.Process, 'env' | 'version'> = process): string | undefined {
  if (!['', '0', 'false'].includes(env.FLOTILLA_NO_TUNING ?? '')) return 'FLOTILLA_NO_TUNING is set';
  const major = Number.parseInt(version.slice(1), 10);
  return TUNED_VERSIONS.includes(major) ? undefined : `it is untested on Node ${major}`;
}
