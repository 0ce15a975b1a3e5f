/**
 * Sends requests to the given admin ports: for each port's metrics once a second, like Prometheus, and for the data of
 * ten dashboards. Ends with an error when a node that has answered before stops answering.
 */
import { Agent, get } from 'node:http';
import process from 'node:process';
import { setTimeout as sleep } from 'node:timers/promises';

const DASHBOARDS = 10;
const SCRAPE_MS = 1_000;
/** The same as in `src/monitoring/dashboard/main.ts`. */
const DASHBOARD_MS = 2_000;
const START_MS = 30_000;

const ports = process.argv.slice(2).map(Number);

function httpGet(agent: Agent, port: number, path: string): Promise<string> {
  return new Promise((resolve, reject) => {
    get({ agent, host: '127.0.0.1', port, path }, (response) => {
      let text = '';
      response.setEncoding('utf8').on('data', (chunk) => (text += chunk));
      response.on('end', () => {
        if (response.statusCode === 200) resolve(text);
        else reject(new Error(`${path}: ${response.statusCode} ${text}`));
      });
    }).on('error', reject);
  });
}

/** Waits until the port is live, and then polls it forever. Each call uses its own connections. */
async function repeat(
  port: number,
  everyMs: number,
  poll: (agent: Agent) => Promise<unknown>,
): Promise<void> {
  const agent = new Agent({ keepAlive: true });
  const startMs = performance.now();
  for (;;) {
    try {
      await httpGet(agent, port, '/livez');
      break;
    } catch (error) {
      if (performance.now() - startMs > START_MS) throw error;
      await sleep(100);
    }
  }
  for (;;) {
    const askedMs = performance.now();
    await poll(agent);
    await sleep(Math.max(0, everyMs - (performance.now() - askedMs)));
  }
}

function dashboard(port: number): Promise<void> {
  let after = 0;
  return repeat(port, DASHBOARD_MS, async (agent) => {
    const history = await httpGet(agent, port, `/history?after=${after}`);
    const { samples } = JSON.parse(history) as { samples: { timeMs: number }[] };
    after = samples.at(-1)?.timeMs ?? after;
  });
}

await Promise.all([
  ...ports.map((port) => repeat(port, SCRAPE_MS, (agent) => httpGet(agent, port, '/metrics'))),
  ...Array.from({ length: DASHBOARDS }, (_, at) => dashboard(ports[at % ports.length] ?? 0)),
]);
