import { describe, expect, test } from 'vitest';
import { PrincipalMapping } from './principal-mapping.ts';

const map = (rules: string, subject: string) => PrincipalMapping.parse(rules).nameOf(subject);

describe('PrincipalMapping', () => {
  // From Kafka's own documentation and its SslPrincipalMapperTest.
  const DOCUMENTED =
    'RULE:^CN=(.*?),OU=ServiceUsers.*$/$1/,RULE:^CN=(.*?),OU=(.*?),O=(.*?),L=(.*?),ST=(.*?),C=(.*?)$/$1@$2/L,RULE:^.*[Cc][Nn]=([a-zA-Z0-9.]*).*$/$1/L,DEFAULT';

  test.each([
    [DOCUMENTED, 'CN=Duke,OU=ServiceUsers,O=Org,C=US', 'Duke'],
    [DOCUMENTED, 'CN=Duke,OU=SME,O=mycp,L=Fulton,ST=MD,C=US', 'duke@sme'],
    [DOCUMENTED, 'cn=JohnDoe,OU=SME', 'johndoe'],
    [DOCUMENTED, 'OU=JavaSoft,O=Sun', 'OU=JavaSoft,O=Sun'],
    ['DEFAULT', 'CN=a\\, b', 'CN=a\\, b'],
    ['RULE:^CN=([^,]+),.*$/$1/U , DEFAULT', 'CN=a,O=b', 'A'],
    ['RULE:^CN=([^,]+)$/$1/', 'CN=a,O=b', undefined],
    ['RULE:CN=(.*)/$1\\/x$12$2/', 'CN=a', 'a/xa2$2'],
    ['RULE:^CN=x$/all/,', 'CN=x', 'all'],
  ])('%s: %s → %s', (rules, subject, name) => {
    expect(map(rules, subject)).toBe(name);
  });

  test.each([
    ['RULE:^CN=(.*$/$1/', /not a regular expression/],
    ['RULE:^CN=(.*)$/$1', /is not a rule/],
    ['RULE:^CN=(.*)$/$1/l', /is not a rule/],
    ['DEFAULT junk', /is not a rule/],
    ['', /no rule/],
    ['RULE:^(?i)cn=(.*)$/$1/', /\(\?i, which only Java supports/],
    ['RULE:^CN=(.*+)$/$1/', /\*\+, which only Java supports/],
    [String.raw`RULE:^\p{Alpha}+=(.*)$/$1/`, /\\p, which only Java supports/],
  ])('rejects %s', (rules, message) => {
    expect(() => PrincipalMapping.parse(rules)).toThrow(message);
  });

  test('rejects an oversized subject without matching it', () => {
    expect(map('DEFAULT', 'x'.repeat(1025))).toBeUndefined();
  });
});
