/** For short runs on all cores. Inlining repays its compile time only in long runs of the simulation. */
export const V8_OPTIONS = ['--max-semi-space-size=32', '--no-turbo-inlining', '--single-threaded-gc'];
