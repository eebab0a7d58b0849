/** The application's kafkajs, which is a peer dependency. Every path is a literal, so that bundlers can follow it. */
exports.loadManifest = () => require('kafkajs/package.json');
exports.loadClient = () => require('kafkajs/src/index.js');
exports.loadEntryPoint = () => require('kafkajs');
exports.loaders = {
  errors: () => require('kafkajs/src/errors.js'),
  'consumer/runner': () => require('kafkajs/src/consumer/runner.js'),
  'producer/messageProducer': () => require('kafkajs/src/producer/messageProducer.js'),
  'producer/partitioners': () => require('kafkajs/src/producer/partitioners/index.js'),
  'protocol/encoder': () => require('kafkajs/src/protocol/encoder.js'),
  'protocol/error': () => require('kafkajs/src/protocol/error.js'),
  'protocol/message/compression': () => require('kafkajs/src/protocol/message/compression/index.js'),
  'retry/defaults': () => require('kafkajs/src/retry/defaults.js'),
  'retry/defaults.test': () => require('kafkajs/src/retry/defaults.test.js'),
};
