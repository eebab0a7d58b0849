import { X509Certificate } from 'node:crypto';
import { expect, test } from 'vitest';
import { issueCertificate } from '../../local/issue-certificate.ts';
import { readBer } from '../key-stores/ber.ts';
import { distinguishedName, subjectOf } from './distinguished-name.ts';

/** What X500Principal.getName() of Java 17 says of these names. */
const BY_JAVA = [
  [
    String.raw`CN=alice,OU=a\+b\=c,O=Example\, Inc.,C=DE`,
    '3045310b300906035504061302444531163014060355040a0c0d4578616d706c652c20496e632e310e300c060355040b0c05612b623d63310e300c06035504030c05616c696365',
  ],
  [
    String.raw`O=\#hash \"quoted\" \<x\>\;\\,CN=\ leading and trailing\ `,
    '3040311f301d06035504030c16206c656164696e6720616e6420747261696c696e6720311d301b060355040a0c142368617368202271756f74656422203c783e3b5c',
  ],
  [
    'UID=jdoe+CN=Jörg Müller 漢字,DC=example,DC=org',
    '306131133011060a0992268993f22c64011916036f726731173015060a0992268993f22c64011916076578616d706c6531313012060a0992268993f22c6401010c046a646f65301b06035504030c144ac3b67267204dc3bc6c6c657220e6bca2e5ad97',
  ],
  [
    'CN=bob,2.5.4.4=#0c03446f65,1.2.840.113549.1.9.1=#160d61406578616d706c652e6f7267',
    '303a311c301a06092a864886f70d010901160d61406578616d706c652e6f7267310c300a06035504040c03446f65310c300a06035504030c03626f62',
  ],
  [
    '2.5.4.5=#13023432,ST=Y,L=X,STREET=Main St 1',
    '30393112301006035504090c094d61696e2053742031310a300806035504070c0158310a300806035504080c0159310b3009060355040513023432',
  ],
  [String.raw`O=nul\00in,CN=\ \ `, '301e310b300906035504030c022020310f300d060355040a0c066e756c00696e'],
  [
    String.raw`OU=#1c09756e6976657273616c,CN=\00A\00B`,
    '3023310d300b06035504031e040041004231123010060355040b1c09756e6976657273616c',
  ],
];

test.each(BY_JAVA)('distinguishedName() matches Java for %s', (expected, hex) => {
  expect(distinguishedName(readBer(Buffer.from(hex, 'hex')))).toBe(expected);
});

test("subjectOf() reads a certificate's subject", async () => {
  const { certificate } = await issueCertificate({
    subject: [
      ['C', 'DE'],
      ['O', 'Example, Inc.'],
      ['CN', 'alice'],
    ],
    validFromMs: 0,
    validToMs: 1e12,
  });
  expect(subjectOf(new X509Certificate(certificate))).toBe(String.raw`CN=alice,O=Example\, Inc.,C=DE`);
});
