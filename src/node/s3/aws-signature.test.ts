import { expect, it } from 'vitest';
import { signForAws } from './aws-signature.ts';
import { staticCredentials } from './credentials.ts';

it('signForAws() signs as AWS expects it, with a path that is encoded twice', async () => {
  const credentials = staticCredentials({
    accessKeyId: 'AKIDEXAMPLE',
    secretAccessKey: 'wJalrXUtnFEMI/K7MDENG+bPxRfiCYEXAMPLEKEY',
  });
  const clock = { monotonicMs: () => 0, wallMs: () => Date.UTC(2015, 7, 30, 12, 36) };
  const { headers } = await signForAws(
    {
      method: 'GET',
      url: 'https://example.amazonaws.com/v1/ns%1Fa/tables?b=2&a=%3A1',
      headers: { Accept: 'x' },
      timeoutMs: 1,
    },
    { credentials, region: 'us-east-1', service: 'glue' },
    clock,
  );
  expect(headers).toMatchObject({ accept: 'x', host: 'example.amazonaws.com', 'x-amz-date': '20150830T123600Z' });
  // what botocore computes
  expect(headers.authorization).toMatch(/=b48999bc30bac7830b57bcc1cb06abcc94fd59ffc1aa2d6913cae30bb8aed822$/);
});
