export type Principal = `User:${string}`;

/** The principal of an unauthenticated client. */
export const ANONYMOUS: Principal = 'User:ANONYMOUS';
