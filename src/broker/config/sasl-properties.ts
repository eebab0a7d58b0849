/** How clients log in on listeners with SASL, by Kafka's names. */
import { parseBootstrapUsers } from '../security/sasl/bootstrap-users.ts';
import { MECHANISMS, type MechanismName } from '../security/sasl/mechanisms.ts';
import { CONFIG_TYPE, int, long, perListener, secret, text } from './config-definition.ts';
import { RefusedConfigError } from './refused-config-error.ts';

const MINUTE_MS = 60_000;

export const SASL_PROPERTIES = {
  ...perListener({
    'sasl.enabled.mechanisms': text({
      type: CONFIG_TYPE.list,
      allowed: `${MECHANISMS.join(', ')}, or several with commas between them`,
      documentation:
        'How clients may log in. Needed on listeners with SASL; Kafka has GSSAPI here, which is not served.',
      parse: parseMechanisms,
    }),
    'sasl.jaas.config': secret(
      'For PLAIN, under the name `listener.name.<name>.plain.sasl.jaas.config`: the users, as in `org.apache.kafka.common.security.plain.PlainLoginModule required user_alice="her password";`. For OAUTHBEARER, its options `ssl.truststore.*` and `ssl.keystore.*` are for the connection to the identity provider.',
      { allowed: 'a login module with options user_NAME="PASSWORD"' },
    ),
    'connections.max.reauth.ms': long({
      default: 0,
      min: 0,
      documentation:
        'Clients have to log in again after so long, on the same connection (KIP-368); one that does not is closed with its next request. 0: never.',
    }),
    'sasl.server.max.receive.size': int({
      default: 65_536,
      min: 1_024,
      documentation: 'Largest request of a client that has not logged in yet. Kafka has 524288 here.',
    }),
  }),
  'connection.failed.authentication.delay.ms': int({
    default: 100,
    min: 0,
    max: MINUTE_MS,
    documentation:
      'A refused login is answered after so long, and each further one of the same address and user after twice the time, up to 5 s.',
  }),
  'sasl.bootstrap.credentials': secret(
    'SCRAM users that a new cluster begins with, such as `SCRAM-SHA-512=[name=admin,password=…]`; the same on all initial voters. They are created once: one that was deleted later does not come back.',
    {
      allowed: 'MECHANISM=[name=USER,password=PASSWORD], or several with commas between them',
      parse: checked(parseBootstrapUsers),
    },
  ),
};

function parseMechanisms(value: string): readonly MechanismName[] {
  const names = value.split(',').map((each) => each.trim().toUpperCase());
  return names.map((name) => {
    const mechanism = MECHANISMS.find((each) => each === name);
    if (mechanism === undefined) throw new RefusedConfigError(`${name === '' ? 'An empty one' : name} is not served`);
    return mechanism;
  });
}

/** A secret stays text; it is only looked at whether it can be read. */
function checked(parse: (text: string) => unknown): (value: string) => string {
  return (value) => {
    try {
      parse(value);
    } catch (error) {
      throw new RefusedConfigError((error as Error).message);
    }
    return value;
  };
}
