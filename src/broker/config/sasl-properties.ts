import { parseBootstrapUsers } from '../security/sasl/bootstrap-users.ts';
import { MECHANISMS, type MechanismName } from '../security/sasl/mechanisms.ts';
import { CONFIG_TYPE, int, long, perListener, secret, text } from './config-definition.ts';
import { RefusedConfigError } from './refused-config-error.ts';

const MINUTE_MS = 60_000;

export const SASL_PROPERTIES = {
  ...perListener({
    'sasl.enabled.mechanisms': text({
      type: CONFIG_TYPE.list,
      allowed: `one or more of ${MECHANISMS.join(', ')}, comma-separated`,
      documentation: "Enabled SASL mechanisms. Required on SASL listeners: Kafka's default, GSSAPI, is not supported.",
      parse: parseMechanisms,
    }),
    'sasl.jaas.config': secret(
      'PLAIN users, set as `listener.name.<name>.plain.sasl.jaas.config`: `org.apache.kafka.common.security.plain.PlainLoginModule required user_alice="her password";`. For OAUTHBEARER, the options `ssl.truststore.*` and `ssl.keystore.*` configure the connection to the identity provider.',
      { allowed: 'a login module with options user_NAME="PASSWORD"' },
    ),
    'connections.max.reauth.ms': long({
      default: 0,
      min: 0,
      documentation:
        'Time after which a connection must re-authenticate (KIP-368), or be closed on its next request; 0: never.',
    }),
    'sasl.server.max.receive.size': int({
      default: 65_536,
      min: 1_024,
      documentation: "Maximum request size before authentication. Kafka's default is 524288.",
    }),
  }),
  'connection.failed.authentication.delay.ms': int({
    default: 100,
    min: 0,
    max: MINUTE_MS,
    documentation:
      'Delay before responding to a failed authentication. Doubles with each failure for the same address and user, up to 5 s.',
  }),
  'sasl.bootstrap.credentials': secret(
    'Initial SCRAM users of a new cluster, such as `SCRAM-SHA-512=[name=admin,password=…]`. Must be the same on all initial voters. A user deleted later is not created again.',
    {
      allowed: 'comma-separated MECHANISM=[name=USER,password=PASSWORD]',
      parse: checked(parseBootstrapUsers),
    },
  ),
};

function parseMechanisms(value: string): readonly MechanismName[] {
  const names = value.split(',').map((each) => each.trim().toUpperCase());
  return names.map((name) => {
    const mechanism = MECHANISMS.find((each) => each === name);
    if (mechanism === undefined)
      throw new RefusedConfigError(`${name === '' ? 'An empty name' : name} is not supported`);
    return mechanism;
  });
}

/** Validates a secret with `parse`, but keeps it as text. */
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
