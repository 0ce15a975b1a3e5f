/**
 * The other program: it knows its user, and confirms the login of a browser that shows a code. `node
 * examples/login/confirm.js CODE USER [FOLDER]`.
 */
import { openClient, readCluster } from 'tangaroa';
import { TIMES } from './web.js';

const [typed = '', user = '', folder = 'data/login'] = process.argv.slice(2);
const code = typed.toUpperCase();
if (!/^[A-Z]{8}$/u.test(code) || user === '') {
  console.error('usage: node examples/login/confirm.js CODE USER');
  process.exit(2);
}

const client = openClient(await readCluster(folder, 'phone'));
const key = `login/code/${code}`;
const session = (await client.get(key)).text();
// Each code counts once. If it has expired since the read, nothing is done.
const { succeeded } =
  session === null
    ? { succeeded: false }
    : await client.transaction({
        if: [{ key, value: session }],
        then: [
          { type: 'delete', key },
          { type: 'put', key: session, value: user, ttlMs: TIMES.session },
        ],
      });
console.log(succeeded ? `${user} is logged in` : 'no browser shows this code any more');
await client.close();
process.exitCode = succeeded ? 0 : 1;
