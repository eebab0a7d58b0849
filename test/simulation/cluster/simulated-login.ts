/** SASL credentials for simulated clients, and the matching broker properties. */
import type { Credentials } from '../../../src/client/log-in.ts';
import { Secret } from '../../../src/std/secret.ts';

const USER = 'simulated';
const PASSWORD = 'secret';

/** PLAIN, because it is cheap to verify. */
export const LOGIN: Credentials = { mechanism: 'PLAIN', user: USER, password: new Secret(PASSWORD) };

export const LOGIN_PROPERTIES = {
  'listener.security.protocol.map': 'PLAINTEXT:SASL_PLAINTEXT',
  'sasl.enabled.mechanisms': LOGIN.mechanism,
  'sasl.jaas.config': `PlainLoginModule required user_${USER}="${PASSWORD}";`,
};
