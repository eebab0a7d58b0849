/** What we use of AWS's SDK. The build makes it a bundle of its own, which only brokers without static keys load. */
export { fromIni } from '@aws-sdk/credential-provider-ini';
export { defaultProvider } from '@aws-sdk/credential-provider-node';
export { parseKnownFiles } from '@smithy/core/config';
