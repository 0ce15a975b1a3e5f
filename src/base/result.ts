/** The outcome of a check on another party's input. Callers must look at `ok` before they get a value or a reason. */
export type Result<T = void> =
  { readonly ok: true; readonly value: T } | { readonly ok: false; readonly reason: string };

export const OK: Result = { ok: true, value: undefined };
