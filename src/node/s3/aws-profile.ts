/** Reads a profile from `~/.aws/config` and `~/.aws/credentials`. */
import { ObjectStoreError } from '../../std/object-store.ts';

export interface AwsProfile {
  readonly name: string;
  /** Whether it configures credentials (keys, a role, a process or SSO), not just settings. */
  readonly hasIdentity: boolean;
  readonly region: string | undefined;
  readonly endpoint: string | undefined;
  readonly caBundle: string | undefined;
}

const IDENTITY = /^(aws_access_key_id|aws_secret_access_key|role_arn|credential_process|login_session|sso_\w+)$/;

/** `chosen` is s3.profile. Returns undefined if no profile is named and there is no default one. */
export async function readAwsProfile(chosen: string | undefined): Promise<AwsProfile | undefined> {
  const { parseKnownFiles } = await import('./aws-sdk.ts');
  const sections = await parseKnownFiles({ ignoreCache: true });
  const named = chosen || process.env.AWS_PROFILE;
  const name = named || 'default';
  const fields = sections[name];
  if (fields === undefined) {
    if (!named) return undefined;
    const files = '~/.aws/config or ~/.aws/credentials (AWS_CONFIG_FILE, AWS_SHARED_CREDENTIALS_FILE)';
    const source = chosen ? 's3.profile' : 'AWS_PROFILE';
    throw new ObjectStoreError('denied', `${source} names the profile ${name}, which is not in ${files}`);
  }
  return {
    name,
    hasIdentity: Object.keys(fields).some((key) => IDENTITY.test(key)),
    region: fields.region,
    endpoint: sections[`services.${fields.services}`]?.['s3.endpoint_url'] ?? fields.endpoint_url,
    caBundle: fields.ca_bundle,
  };
}
