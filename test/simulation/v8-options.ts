/** For processes that fill all cores, from which V8's background threads would only take time. */
export const V8_OPTIONS = ['--max-semi-space-size=32', '--no-turbo-inlining', '--single-threaded-gc'];
