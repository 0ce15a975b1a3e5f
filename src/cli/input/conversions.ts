/** Recognizes the other formats that people bring to `import`, and names a command that converts each. */
import { toJsonFields, type JsonFields } from '../../base/json.ts';

/** etcdctl omits an empty value. */
const FROM_ETCD = '{keyBase64: .key, valueBase64: (.value // "")}';
export const ETCD_CONVERSION: string = `jq -c '.kvs[]? | ${FROM_ETCD}'`;
const ETCD_ADVICE =
  "etcdctl's JSON is in base64, and its leases cannot be imported. Convert it with";

/** `line` is no valid record. Returns null if it looks like no other format either. */
export function conversionAdvice(line: string): string | null {
  if (!line.startsWith('{')) return adviceForText(line);
  try {
    return adviceForObject(toJsonFields(JSON.parse(line)));
  } catch {
    // The caller reports the syntax error.
    return null;
  }
}

function adviceForObject(fields: JsonFields): string | null {
  if ('cluster_id' in toJsonFields(fields['header']) || Array.isArray(fields['kvs']))
    return `${ETCD_ADVICE} ${ETCD_CONVERSION}`;
  if ('mod_revision' in fields) return `${ETCD_ADVICE} jq -c '${FROM_ETCD}'`;
  if (!Object.keys(fields).some((name) => /^(?:key|value)(?:hex|base64)?$/iu.test(name)))
    return "If it maps keys to values, convert it with jq -c 'to_entries[] | .value |= tostring'";
  if ('revision' in fields)
    return "Use export instead of scan --json, or convert the file with jq -c 'select(.cursor | not) | del(.revision)'";
  if ('value' in fields && typeof fields['value'] !== 'string')
    return `To store it as JSON text, convert the file with jq -c 'if has("value") then .value |= tostring else . end'`;
  return null;
}

/** CSV, TSV, or a .env file, which may begin with a comment. */
function adviceForText(line: string): string | null {
  const separator = line.startsWith('#') ? '=' : /[,;=\t]/u.exec(line)?.[0].replace('\t', '\\t');
  if (separator === undefined) return null;
  const pattern = `^${separator === '=' ? '(?!#)' : ''}(?<key>.+?)${separator}(?<value>.*)`;
  const command = `jq -Rc 'ltrimstr("\\ufeff") | rtrimstr("\\r") | capture("${pattern}")'`;
  return `Convert lines of KEY${separator}VALUE, without a header or quotes, with ${command}`;
}
