/** TLS between brokers. Their keys are those of a listener called `raft`. */
import { CONFIG_TYPE, oneOf, text } from './config-definition.ts';

export const RAFT_TLS_PROPERTIES = {
  'raft.tls.mode': oneOf({
    words: ['off', 'accept', 'dial', 'required'],
    default: 'off',
    documentation:
      'Mutual TLS between brokers, with the keys in listener.name.raft.ssl.* or ssl.*. A running cluster goes through all four, with a restart of each broker for every step: accept takes TLS, too; dial also uses it; required takes nothing else.',
  }),
  'raft.tls.allowed.names': text({
    default: '',
    type: CONFIG_TYPE.list,
    allowed: 'host names and addresses, with commas between them',
    documentation:
      'Certificates for one of these may speak for any broker. Others must be for the address at which a broker is listed in controller.quorum.voters or registered, so a broker that joins or moves needs it.',
    parse: (value) =>
      value
        .split(',')
        .map((name) => name.trim())
        .filter((name) => name !== ''),
  }),
};
