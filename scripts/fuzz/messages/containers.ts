/** Finds the maps, sets and arrays of a node without knowing their names. It cannot look into closures. */
import { Session, type Runtime } from 'node:inspector';

/** A global through which objects pass between this program and its inspector. */
const MAILBOX = 'tangaroaInspected';

/** Only the inspector can read `#private` fields. Within one thread, it answers synchronously. */
function privateFieldsOf(session: Session, value: object): readonly (readonly [string, unknown])[] {
  const mailbox: unknown[] = [value];
  let fields: readonly Runtime.PropertyDescriptor[] = [];
  Reflect.set(globalThis, MAILBOX, mailbox);
  session.post(
    'Runtime.evaluate',
    { expression: `${MAILBOX}.pop()` },
    (_, { result: { objectId = '' } }) => {
      session.post('Runtime.getProperties', { objectId, ownProperties: true }, (__, properties) => {
        const { privateProperties = [] } = properties as { privateProperties?: typeof fields };
        fields = privateProperties.filter(
          (field) => field.value?.type === 'object' && field.value.objectId !== undefined,
        );
      });
      session.post('Runtime.callFunctionOn', {
        objectId,
        functionDeclaration: `(...values) => ${MAILBOX}.push(...values)`,
        arguments: fields.map((field) => ({ objectId: field.value?.objectId })),
      });
    },
  );
  Reflect.deleteProperty(globalThis, MAILBOX);
  return fields.map(({ name }, at) => [name, mailbox[at]]);
}

/** The size of the largest container at each path of fields from `root`. It enters no object that `isOutside` selects. */
export function containerSizes(
  root: object,
  isOutside: (className: string) => boolean,
): ReadonlyMap<string, number> {
  const session = new Session();
  session.connect();
  const sizes = new Map<string, number>();
  const paths = new Map<object, string>([[root, '']]);
  const classOf = (value: object): string =>
    (value.constructor as { name: string } | undefined)?.name ?? 'Object';
  const enqueue = (value: unknown, path: string): void => {
    if (typeof value !== 'object' || value === null || ArrayBuffer.isView(value)) return;
    if (!paths.has(value) && !isOutside(classOf(value))) paths.set(value, path);
  };
  for (const [value, path] of paths) {
    if (value instanceof Map || value instanceof Set || Array.isArray(value)) {
      const items: readonly unknown[] = [...value.values()];
      sizes.set(path, Math.max(sizes.get(path) ?? 0, items.length));
      for (const item of items) enqueue(item, `${path}[]`);
    } else {
      const hidden = classOf(value) === 'Object' ? [] : privateFieldsOf(session, value);
      for (const [name, field] of [...Object.entries(value), ...hidden])
        enqueue(field, `${path}.${name}`);
    }
  }
  session.disconnect();
  return sizes;
}
