/** Put in by the bundler (scripts/bundle.ts). */
declare const FLOTILLA_VERSION: string | undefined;
declare const FLOTILLA_COMMIT: string | undefined;

/** The package version, or `development` when run from source. */
export const VERSION = typeof FLOTILLA_VERSION === 'undefined' ? 'development' : FLOTILLA_VERSION;
/** The commit that was built. Undefined when run from source, or built without git. */
export const COMMIT = typeof FLOTILLA_COMMIT === 'undefined' ? undefined : FLOTILLA_COMMIT || undefined;
