/** Loads the protobuf definitions, and lists their RPC methods. */
import protobuf from 'protobufjs';
import { PROTO_DEFINITIONS } from './proto-definitions.ts';

export type ProtoMessage = Readonly<Record<string, unknown>>;

export interface RpcMethod {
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
  /** The method's paths in the JSON gateway, without the version prefix such as `/v3`. */
  readonly http: readonly string[];
}

const NO_BYTES = Buffer.alloc(0);

function load(): protobuf.Root {
  const root = new protobuf.Root();
  for (const text of PROTO_DEFINITIONS) protobuf.parse(text, root, { keepCase: true });
  root.resolveAll();
  return root;
}

function* descendantsOf(space: protobuf.NamespaceBase): Generator<protobuf.ReflectionObject> {
  for (const one of space.nestedArray) {
    yield one;
    if (one instanceof protobuf.Namespace) yield* descendantsOf(one);
  }
}

/** Makes an empty Buffer the default of `bytes` fields. The default of protobufjs is an empty array. */
function setBytesDefaults(type: protobuf.Type): void {
  const defaults = type.ctor.prototype as Record<string, unknown>;
  for (const field of type.fieldsArray)
    if (field.type === 'bytes' && !field.repeated) defaults[field.name] = NO_BYTES;
}

function describe(service: protobuf.Service, method: protobuf.Method): RpcMethod {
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

export function loadRpcMethods(): readonly RpcMethod[] {
  const all = [...descendantsOf(load())];
  for (const one of all) if (one instanceof protobuf.Type) setBytesDefaults(one);
  return all
    .filter((one) => one instanceof protobuf.Service)
    .flatMap((service) => service.methodsArray.map((method) => describe(service, method)));
}
