/** The errors of the schema registry's API. The first three digits of a code are its HTTP status. */

export const REGISTRY_ERROR = {
  badRequest: 400,
  unauthenticated: 401,
  denied: 40301,
  noRoute: 404,
  noSubject: 40401,
  noVersion: 40402,
  noSchema: 40403,
  subjectSoftDeleted: 40404,
  subjectNotSoftDeleted: 40405,
  versionSoftDeleted: 40406,
  versionNotSoftDeleted: 40407,
  noSubjectConfig: 40408,
  noSubjectMode: 40409,
  wrongMethod: 405,
  incompatible: 40901,
  invalidSchema: 42201,
  invalidVersion: 42202,
  invalidLevel: 42203,
  invalidMode: 42204,
  notPermitted: 42205,
  referenced: 42206,
  idMismatch: 42207,
  invalidSubject: 42208,
  tooLarge: 42209,
  /** This broker has no registry. Only the Kafka port can say so. */
  off: 501,
  unavailable: 50003,
} as const;

export class RegistryError extends Error {
  override name = 'RegistryError';
  readonly code: number;

  constructor(code: number, message: string) {
    super(message);
    this.code = code;
  }

  get status(): number {
    return Number(`${this.code}`.slice(0, 3));
  }
}
