/** Put in by the bundler (scripts/bundle.ts), from package.json. */
declare const FLOTILLA_VERSION: string | undefined;

/** The package version, or `development` when run from source. */
export const VERSION = typeof FLOTILLA_VERSION === 'undefined' ? 'development' : FLOTILLA_VERSION;
