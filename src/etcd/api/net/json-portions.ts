/** Serialises a chunked message as JSON (see `chunked-message.ts`). */
import type protobuf from 'protobufjs';
import { toJson } from '../messages/json.ts';
import { Nested, type Portions } from '../portions.ts';

/** Writes the fields of an object. Items of a list may come in several parts, one after another. */
class Fields {
  #list: string | null = null;
  #isEmpty = true;

  /** The text before a value of this field, or before an item of its list. */
  begin(name: string, isList: boolean): string {
    if (isList && this.#list === name) return ',';
    const before = `${this.end()}${this.#isEmpty ? '' : ','}`;
    this.#isEmpty = false;
    this.#list = isList ? name : null;
    return `${before}${JSON.stringify(name)}:${isList ? '[' : ''}`;
  }

  end(): string {
    const isOpen = this.#list !== null;
    this.#list = null;
    return isOpen ? ']' : '';
  }
}

export async function* jsonText(
  type: protobuf.Type,
  portions: Portions,
): AsyncGenerator<string, void, undefined> {
  const fields = new Fields();
  yield '{';
  for await (const part of portions.read()) {
    if (part instanceof Nested) {
      const field = type.fields[part.field];
      yield fields.begin(part.field, field?.repeated === true);
      yield* jsonText(field?.resolvedType as protobuf.Type, part);
      continue;
    }
    let text = '';
    for (const [name, value] of Object.entries(toJson(type, part))) {
      const isList = Array.isArray(value);
      text += fields.begin(name, isList);
      text += isList ? JSON.stringify(value).slice(1, -1) : JSON.stringify(value);
    }
    yield text;
  }
  yield `${fields.end()}}`;
}
