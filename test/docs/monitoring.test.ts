/**
 * Tests that the page lists every event and alert, and that the Grafana dashboard and the alerts use only existing
 * metrics.
 */
import { readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { expect, test } from 'vitest';
import { FakeMonitoredNode } from '../monitoring/port/admin-port-fixture.ts';
import { CONFIGURATION } from '../health/reports.ts';
import { scrape } from './scraped.ts';

const read = (path: string): string =>
  readFileSync(fileURLToPath(new URL(`../../docs/${path}`, import.meta.url)), 'utf8');
const page = read('monitoring.md');

const node = new FakeMonitoredNode();
node.configuration = { ...CONFIGURATION, limits: [{ prefix: 'acme/', bytes: 2_000 }] };
const { report } = node;
node.report = () => ({ ...report(), release: '1.2.3' });
const scraped = await scrape(node);
const types = [...scraped.matchAll(/^# TYPE (tangaroa_\w+) \w+$/gmu)];
const told = new Set(types.map(([, name = '']) => name));

test('every metric has a value, and labels that Prometheus accepts', () => {
  for (const name of told)
    expect(scraped).toMatch(
      new RegExp(`^${name}(?:_count)?\\{[^}]*node="node1"[^}]*\\} \\d`, 'mu'),
    );
});

test('docs/monitoring.md lists every event', () => {
  const source = readFileSync(new URL('../../src/health/events.ts', import.meta.url), 'utf8');
  const union = /type ClusterEventType =\s([^;]*);/u.exec(source)?.[1] ?? '';
  const events = [...union.matchAll(/'(\w+)'/gu)].map(([, name]) => name);
  const section = /## Events[\s\S]*?(?=\n## |$)/u.exec(page)?.[0] ?? '';
  const rows = [...section.matchAll(/^\| `(\w+)`/gmu)].map(([, name]) => name);
  expect(rows).toEqual([...events, 'gap']);
});

test.each(['alerts.yaml', 'grafana.json'])('docs/%s uses only existing metrics', (file) => {
  const names = new Set(read(file).match(/\btangaroa_\w+/gu));
  expect(names.size).toBeGreaterThan(3);
  for (const name of names) expect(told.has(name.replace(/_bucket$/u, '')), name).toBe(true);
});

test('docs/monitoring.md names the alerts that page', () => {
  const rules = [...read('alerts.yaml').matchAll(/- alert: (\w+)[\s\S]*?severity: (\w+)/gu)];
  const paging = rules.filter(([, , severity]) => severity === 'page').map(([, name]) => name);
  expect(page.match(/(?<=`)Tangaroa\w+/gu)).toEqual(paging);
});

test('the alerts know the job names of the pages and examples, which find the pods', () => {
  const [, known = ''] = /job=~"([^"]+)"/u.exec(read('alerts.yaml')) ?? [];
  const prometheus = read('../examples/deploy/prometheus.yaml');
  const jobs = [...`${page}\n${prometheus}`.matchAll(/job_name: (\S+)/gu)].map(([, job]) => job);
  expect(jobs).toHaveLength(2);
  for (const job of jobs) expect(job).toMatch(new RegExp(`^(?:${known})$`, 'u'));
  const pods = read('../examples/deploy/kubernetes.yaml');
  // With these annotations, all pods would get one job name, which is not that of a cluster.
  expect(pods).not.toContain('prometheus.io/');
  const kept = [...page.matchAll(/__meta_kubernetes_pod_(\w+)\], regex: (\w+), action: keep/gu)];
  expect(kept.map(([, label]) => label)).toEqual(['label_app', 'container_port_name']);
  const [app, port] = kept.map(([, , value]) => value);
  expect(pods).toMatch(new RegExp(`template:\\s+metadata:\\s+labels: \\{ app: ${app} \\}`, 'u'));
  expect(pods).toContain(`{ name: ${port}, containerPort: 8101 }`);
});
