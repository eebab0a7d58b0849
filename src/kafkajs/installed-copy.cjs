/** The application's kafkajs, which is a peer dependency. Every path is a literal, so that bundlers can follow it. */
const { withRequire } = require('./with-require.ts');

exports.manifest = withRequire(() => require('kafkajs/package.json'));
exports.Client = withRequire(() => require('kafkajs/src/index.js'));
exports.loadEntryPoint = () => withRequire(() => require('kafkajs'));
exports.loaders = {
  errors: () => withRequire(() => require('kafkajs/src/errors.js')),
  'consumer/runner': () => withRequire(() => require('kafkajs/src/consumer/runner.js')),
  'producer/messageProducer': () => withRequire(() => require('kafkajs/src/producer/messageProducer.js')),
  'producer/partitioners': () => withRequire(() => require('kafkajs/src/producer/partitioners/index.js')),
  'protocol/encoder': () => withRequire(() => require('kafkajs/src/protocol/encoder.js')),
  'protocol/error': () => withRequire(() => require('kafkajs/src/protocol/error.js')),
  'protocol/message/compression': () => withRequire(() => require('kafkajs/src/protocol/message/compression/index.js')),
  'retry/defaults': () => withRequire(() => require('kafkajs/src/retry/defaults.js')),
  'retry/defaults.test': () => withRequire(() => require('kafkajs/src/retry/defaults.test.js')),
};
