/** The outcome of a check on another party's input. Callers must look at `ok` before they get a value or a reason. */
export type Result<T = void> =
  { readonly ok: true; readonly value: T } | { readonly ok: false; readonly reason: string };

export const success = <T>(value: T): Result<T> => ({ ok: true, value });
export const failure = (reason: string): Result<never> => ({ ok: false, reason });
export const OK: Result = success(undefined);
