/** Detects a runtime that compiles no code from strings, as protobufjs does for each message of the etcd API. */

/** Returns null if the API can run. It tries to compile, because the flag can be set in several ways. */
export function whyEtcdApiCannotRun(): string | null {
  try {
    Reflect.construct(Function, ['']);
    return null;
  } catch (error) {
    if (!(error instanceof EvalError)) throw error;
    return 'the etcd API does not run under --disallow-code-generation-from-strings, because protobufjs generates code. Remove that flag from the command line of Node.js, and from NODE_OPTIONS';
  }
}
