/** The parts of jose that verify tokens. The build makes this file a bundle that is loaded on first use. */
export { createLocalJWKSet, errors, jwtVerify } from 'jose';
