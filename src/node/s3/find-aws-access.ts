/** Resolves AWS credentials, region and endpoint. Precedence: properties, environment, profile. */
import { readFile } from 'node:fs/promises';
import { createSecureContext, rootCertificates, type SecureContext } from 'node:tls';
import { ObjectStoreError } from '../../std/object-store.ts';
import { NodeHttpClient } from '../http/node-http-client.ts';
import { type AwsProfile, readAwsProfile } from './aws-profile.ts';
import { type CredentialsSource, renewedCredentials, staticCredentials, toCredentials } from './credentials.ts';
import { fetchSdkCredentials } from './sdk-credentials.ts';

export type EnvironmentVariables = Readonly<Record<string, string | undefined>>;

export interface AwsSettings {
  readonly 's3.endpoint'?: string | undefined;
  readonly 's3.region'?: string | undefined;
  /** What Iceberg's Java client calls the region. */
  readonly 'client.region'?: string | undefined;
  readonly 's3.access-key-id'?: string | undefined;
  readonly 's3.secret-access-key'?: string | undefined;
  readonly 's3.session-token'?: string | undefined;
  readonly 's3.profile'?: string | undefined;
}

/** Sources other than the settings. */
export interface AwsSurroundings {
  readonly environment: EnvironmentVariables;
  /** Lets the AWS SDK use the real environment, files and metadata service. Off by default, to isolate tests. */
  readonly usesAwsSdk?: boolean;
  /** Overrides the search for credentials. */
  readonly credentials?: CredentialsSource | undefined;
}

export interface AwsAccess {
  readonly region: string | undefined;
  /** The S3 endpoint; undefined for Amazon's. */
  readonly endpoint: string | undefined;
  readonly secureContext: SecureContext | undefined;
  readonly credentials: CredentialsSource;
}

/** Cached, because creating one takes tens of milliseconds and a catalog opens a store per table. */
const secureContexts = new Map<string, SecureContext>();

export async function findAwsAccess(settings: AwsSettings, surroundings: AwsSurroundings): Promise<AwsAccess> {
  const { environment, usesAwsSdk } = surroundings;
  const isConfigured = environment.AWS_IGNORE_CONFIGURED_ENDPOINT_URLS?.toLowerCase() !== 'true';
  const configured = (endpoint: string | undefined): string | undefined => (isConfigured && endpoint) || undefined;
  const keys = surroundings.credentials ?? staticKeys(settings, environment);
  const setRegion =
    settings['s3.region'] || settings['client.region'] || environment.AWS_REGION || environment.AWS_DEFAULT_REGION;
  const setEndpoint =
    settings['s3.endpoint'] || configured(environment.AWS_ENDPOINT_URL_S3 || environment.AWS_ENDPOINT_URL);
  const isComplete = keys !== undefined && Boolean(setRegion || setEndpoint);
  const profile = usesAwsSdk && !isComplete ? await readAwsProfile(settings['s3.profile']) : undefined;
  const region = setRegion || profile?.region;
  const secureContext = await trusting(environment.AWS_CA_BUNDLE || profile?.caBundle, environment);
  const found = { region, endpoint: setEndpoint ?? configured(profile?.endpoint), secureContext };
  if (keys !== undefined) return { ...found, credentials: keys };
  if (!usesAwsSdk) throw new ObjectStoreError('denied', 'There are no credentials for S3. Set s3.access-key-id');
  const options = {
    profile: isIdentity(profile, settings, environment) ? profile?.name : undefined,
    region: region || 'us-east-1',
    http: new NodeHttpClient({ secureContext }),
  };
  return { ...found, credentials: renewedCredentials(() => fetchSdkCredentials(options)) };
}

/** Whether the profile supplies the credentials. A web identity overrides any profile but s3.profile. */
function isIdentity(
  profile: AwsProfile | undefined,
  settings: AwsSettings,
  environment: EnvironmentVariables,
): boolean {
  if (settings['s3.profile']) return true;
  return profile?.hasIdentity === true && !(environment.AWS_WEB_IDENTITY_TOKEN_FILE && environment.AWS_ROLE_ARN);
}

function staticKeys(settings: AwsSettings, environment: EnvironmentVariables): CredentialsSource | undefined {
  const from = (values: EnvironmentVariables, accessKeyId: string, secretAccessKey: string, sessionToken: string) => {
    if (!values[accessKeyId] && !values[secretAccessKey]) return undefined;
    const keys = {
      accessKeyId: values[accessKeyId],
      secretAccessKey: values[secretAccessKey],
      sessionToken: values[sessionToken],
    };
    return staticCredentials(toCredentials(keys, { accessKeyId, secretAccessKey, sessionToken }));
  };
  const set = from({ ...settings }, 's3.access-key-id', 's3.secret-access-key', 's3.session-token');
  if (set !== undefined || settings['s3.profile']) return set;
  return from(environment, 'AWS_ACCESS_KEY_ID', 'AWS_SECRET_ACCESS_KEY', 'AWS_SESSION_TOKEN');
}

/** The bundle adds to the CAs that Node trusts, so that setting it for other tools does not break a broker. */
async function trusting(
  bundle: string | undefined,
  { NODE_EXTRA_CA_CERTS: extra }: EnvironmentVariables,
): Promise<SecureContext | undefined> {
  if (!bundle) return undefined;
  const known = secureContexts.get(bundle);
  if (known !== undefined) return known;
  const text = await readFile(bundle, 'utf8').catch((error: NodeJS.ErrnoException) => error);
  if (typeof text !== 'string' || !text.includes('-----BEGIN')) {
    const problem = typeof text === 'string' ? 'has no certificate in PEM format' : `cannot be read (${text.code})`;
    throw new ObjectStoreError(
      'refused',
      `The CA bundle ${bundle} (AWS_CA_BUNDLE or the profile's ca_bundle) ${problem}`,
    );
  }
  const extras = extra ? await readFile(extra, 'utf8').catch(() => '') : '';
  const context = createSecureContext({ ca: [...rootCertificates, text, extras] });
  secureContexts.set(bundle, context);
  return context;
}
