import { MissingPackageError } from '../../std/missing-package-error.ts';

/** The tested versions. */
export const OPTIONAL_PACKAGES = {
  'Google Cloud Storage': 'google-auth-library@11.4.2',
  'Azure storage': '@azure/storage-blob@12.35.0 @azure/identity@4.14.1',
} as const;

/** Awaits the import of an optional peer dependency, and says what to install if it is missing. */
export async function optionalPackage<T>(cloud: keyof typeof OPTIONAL_PACKAGES, loading: Promise<T>): Promise<T> {
  try {
    return await loading;
  } catch (error) {
    if (!/MODULE_NOT_FOUND$/.test(String((error as NodeJS.ErrnoException).code))) throw error;
    throw new MissingPackageError(cloud, OPTIONAL_PACKAGES[cloud]);
  }
}
