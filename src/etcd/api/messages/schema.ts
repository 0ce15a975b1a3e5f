/** Loads the protobuf definitions, and lists their RPC methods. */
import protobuf from 'protobufjs';
import { DESCRIPTIONS } from './descriptions.ts';

export type Message = Readonly<Record<string, unknown>>;

export interface Method {
  /** For example `etcdserverpb.KV.Range`. */
  readonly name: string;
  /** For example `KV`. */
  readonly service: string;
  /** The name of the handler, for example `range`. */
  readonly call: string;
  /** The gRPC path, for example `/etcdserverpb.KV/Range`. */
  readonly path: string;
  readonly request: protobuf.Type;
  readonly response: protobuf.Type;
  readonly requestStream: boolean;
  readonly responseStream: boolean;
  /** Its paths in the JSON gateway, without the version. */
  readonly http: readonly string[];
}

const NO_BYTES = Buffer.alloc(0);

function load(): protobuf.Root {
  const root = new protobuf.Root();
  for (const text of DESCRIPTIONS) protobuf.parse(text, root, { keepCase: true });
  root.resolveAll();
  return root;
}

function* within(space: protobuf.NamespaceBase): Generator<protobuf.ReflectionObject> {
  for (const one of space.nestedArray) {
    yield one;
    if (one instanceof protobuf.Namespace) yield* within(one);
  }
}

/** Makes an empty Buffer the default of `bytes` fields. The default of protobufjs is an empty array. */
function giveBytes(type: protobuf.Type): void {
  const defaults = type.ctor.prototype as Record<string, unknown>;
  for (const field of type.fieldsArray)
    if (field.type === 'bytes' && !field.repeated) defaults[field.name] = NO_BYTES;
}

function describe(service: protobuf.Service, method: protobuf.Method): Method {
  const options = (method.options ?? {}) as Readonly<Record<string, string | undefined>>;
  const space = service.fullName.slice(1);
  return {
    name: `${space}.${method.name}`,
    service: service.name,
    call: protobuf.util.lcFirst(method.name),
    path: `/${space}/${method.name}`,
    request: method.resolvedRequestType as protobuf.Type,
    response: method.resolvedResponseType as protobuf.Type,
    requestStream: method.requestStream === true,
    responseStream: method.responseStream === true,
    http: [options['(http)'], options['(also)']].filter((path) => path !== undefined),
  };
}

export function loadMethods(): readonly Method[] {
  const all = [...within(load())];
  for (const one of all) if (one instanceof protobuf.Type) giveBytes(one);
  return all
    .filter((one) => one instanceof protobuf.Service)
    .flatMap((service) => service.methodsArray.map((method) => describe(service, method)));
}
