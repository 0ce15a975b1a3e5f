/** Runs the commands that `import` advises for files of other formats. */
import { execSync } from 'node:child_process';
import { expect, test } from 'vitest';
import { findTool } from '../../scripts/test/tools.mjs';
import { formatRecordLine, parseRecordLine } from '../../src/cli/input/record.ts';
import { valueOrReason } from '../support/result.ts';

const KVS = [
  '{"key":"YQ==","mod_revision":2,"value":"WzEsMl0="}',
  '{"key":"Yg==","mod_revision":3}',
];

test.for(
  Object.entries({
    "etcdctl's JSON": `{"header":{"cluster_id":1},"kvs":[${KVS.join()}],"count":2}`,
    "etcdctl's records": KVS.join('\n'),
    'JSON values': '{"key":"a","value":[1,2]}\n{"key":"b","valueHex":""}',
    'a map': '{"a":[1,2],"b":""}',
    'scan --json':
      '{"key":"a","value":"[1,2]","revision":"3.0"}\n{"keyHex":"62","value":"","revision":"4.0"}\n{"cursor":"63"}',
    CSV: '\uFEFFa,[1,2]\r\nb,\r\n',
    'CSV with semicolons': 'a;[1,2]\nb;',
    TSV: 'a\t[1,2]\nb\t\n',
    '.env': '# first, c=d\na=[1,2]\n\nb=\n',
  }),
)('the advised command converts %s', ([, input], { skip }) => {
  skip(findTool('jq') === null, 'needs jq');
  const message = valueOrReason(parseRecordLine(input.split('\n')[0]!.trim())) as string;
  const output = execSync(/jq -.*/u.exec(message)![0], { input, encoding: 'utf8' });
  const records = output.trim().split('\n').map(parseRecordLine);
  expect(records.map((one) => (one.ok ? formatRecordLine(one.value) : one.reason))).toEqual([
    '{"key":"a","value":"[1,2]"}\n',
    '{"key":"b","value":""}\n',
  ]);
});

test.for(['{"key":"a","value":"b', '{"Key":"a","Value":"b"}', '{"key":"a"}', 'word'])(
  'a mistake such as %s gets no conversion',
  (line) => expect(valueOrReason(parseRecordLine(line))).not.toMatch(/jq/u),
);
