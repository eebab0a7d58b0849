type Method = (...args: never[]) => unknown;

/** Replaces a method of one object. The wrapper gets the former method before the arguments. */
export function wrap<Name extends string, Target extends Record<Name, Method>>(
  target: Target,
  name: Name,
  wrapper: (former: Target[Name], ...args: Parameters<Target[Name]>) => ReturnType<Target[Name]>,
): void {
  const former = target[name].bind(target) as Target[Name];
  Object.assign(target, { [name]: (...args: Parameters<Target[Name]>) => wrapper(former, ...args) });
}
