import { CONFIG_TYPE, oneOf, text } from './config-definition.ts';

export const RAFT_TLS_PROPERTIES = {
  'raft.tls.mode': oneOf({
    words: ['off', 'accept', 'dial', 'required'],
    default: 'off',
    documentation:
      'Mutual TLS between brokers, with keys from listener.name.raft.ssl.* or ssl.*. On a running cluster, do one rolling restart per step: accept allows incoming TLS, dial also connects with it, required rejects plaintext.',
  }),
  'raft.tls.allowed.names': text({
    default: '',
    type: CONFIG_TYPE.list,
    allowed: 'comma-separated host names or addresses',
    documentation:
      "A certificate for one of these names may authenticate any broker. Any other certificate must match the broker's address as registered or in controller.quorum.voters, so a broker that joins or changes address needs this.",
    parse: (value) =>
      value
        .split(',')
        .map((name) => name.trim())
        .filter((name) => name !== ''),
  }),
};
