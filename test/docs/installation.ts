/** The tutorial's machines with one cluster: the steps to which several recipes link, and what must hold after each. */
import { writeFileSync } from 'node:fs';
import { expect, vi } from 'vitest';
import { Hosts } from './hosts.ts';
import type { Feature } from './marks.ts';
import { Operator, PROGRAMS, WORKSTATION, type TypedCommands } from './operator.ts';
import { sectionOf } from './pages.ts';

export const FOUNDERS: readonly number[] = [1, 2, 3, 4];
export const WAIT = { timeout: 60_000, interval: 500 } as const;

/** Makes a repository with the tags `first` and `second`, whose newest commit is neither. */
const PUBLISH = `git init --quiet /opt/origin && cd /opt/origin && cp -r /build/examples .
for release in first second newest; do echo $release > release && git add . &&
  git -c user.name=test -c user.email=test@example.org commit --message $release && git tag $release; done`;

/**
 * The commands wait longer than usual, because all hosts share the processors of one machine. The umask is that of a
 * hardened server.
 */
const PROFILE = 'umask 077\nexport TANGAROA_TIMEOUT=1m ETCDCTL_COMMAND_TIMEOUT=20s\n';

/** Fails if a recipe has changed the umask of the reader's shell. */
export const KEEPS_UMASK = 'test "$(umask)" = 0077';

/** What etcdctl prints after a put. It may also log its retries. */
const OK: unknown = expect.stringMatching(/^OK$/mu);
const DENIED: unknown = expect.stringContaining('permission denied');
const HEALTHY: unknown = expect.stringContaining('is healthy');

async function expectSoon(read: () => Promise<unknown>, expected: unknown): Promise<void> {
  await expect.poll(read, WAIT).toEqual(expected);
}

export class Installation implements AsyncDisposable {
  readonly hosts: Hosts = new Hosts();
  readonly operator: Operator;
  /** The hosts whose nodes should vote now. Host 1 runs `n1`, and so on. */
  voters: readonly number[] = FOUNDERS;
  standbys: readonly number[] = [];
  /** The addresses of the hosts that have moved. */
  readonly moved: Map<number, string> = new Map();
  #hasRemoteProgram = false;

  constructor(features: readonly Feature[], typed: TypedCommands) {
    this.operator = new Operator(this.hosts, features, typed);
  }

  get #isEtcd(): boolean {
    return this.operator.features.has('etcd');
  }

  get #members(): readonly number[] {
    return [...this.voters, ...this.standbys];
  }

  async boot(): Promise<void> {
    await this.hosts.boot(WORKSTATION);
    await this.operator.typeOn(WORKSTATION, PUBLISH);
    for (let at = 1; at <= WORKSTATION; at++) this.write(at, '.profile', PROFILE);
  }

  /** Puts a file into root's home directory. */
  write(at: number, name: string, text: string): void {
    writeFileSync(this.hosts.pathOf(at, `/root/${name}`), text, { mode: 0o600 });
  }

  addressOf(at: number): string {
    return this.moved.get(at) ?? `10.0.0.${at}`;
  }

  /** Types a recipe. A list of all hosts in it becomes that of the current members. */
  follow(where: string, words = '', there = PROGRAMS): Promise<string> {
    const hosts = this.#members.map((at) => this.addressOf(at)).join(' ');
    const recipe = this.operator.recipe(where, words);
    return this.operator.type(recipe.replace(/(?<=for host in )[^;]+/u, hosts), there);
  }

  /** Types a recipe whose example is `n1` for each node in turn. */
  async followForEach(where: string, words = '', nodes = this.#members): Promise<void> {
    for (const at of nodes) await this.operator.type(this.#recipeFor(at, where, words), at);
  }

  #recipeFor(at: number, where: string, words: string): string {
    const recipe = this.operator.recipe(where, words);
    return recipe.replaceAll(/\bn1\b/gu, `n${at}`).replaceAll('10.0.0.1', this.addressOf(at));
  }

  async onEach(machines: readonly number[], recipe: string): Promise<void> {
    await Promise.all(machines.map((at) => this.operator.typeOn(at, recipe)));
  }

  /** The commands that set the two variables of the pages. */
  async choose(release: string): Promise<string> {
    const commit = await this.operator.ask(`git -C /opt/origin rev-parse ${release}`);
    return `REPOSITORY=/hosts/${WORKSTATION}/opt/origin COMMIT=${commit}\n`;
  }

  async install(machines: readonly number[]): Promise<void> {
    const recipe = this.operator.recipe('tutorial', 'git clone');
    await this.onEach(machines, `${await this.choose('first')}${recipe}\n${KEEPS_UMASK}`);
  }

  async startService(machines: readonly number[]): Promise<void> {
    for (const words of ['useradd', 'TANGAROA_ETCD'])
      await this.onEach(machines, this.operator.recipe('tutorial', words));
  }

  async connectRemoteProgram(): Promise<void> {
    await this.follow('etcd#Give a program its certificate');
    await this.#openPorts(this.#members);
    await this.follow('etcd', 'nodes.pem');
    this.#hasRemoteProgram = true;
  }

  /** Takes the steps of "Open a node's port". A node may have inherited the programs' role. */
  async #openPorts(nodes: readonly number[]): Promise<void> {
    const { clients } = JSON.parse(await this.operator.ask('tangaroa client list --json')) as {
      readonly clients: readonly Record<string, string>[];
    };
    const readers = nodes.filter((at) =>
      clients.some(({ name, role }) => name === `n${at}` && role?.startsWith('reader')),
    );
    await this.followForEach('etcd', 'client role', readers);
    await this.followForEach('etcd', 'TANGAROA_ETCD', nodes);
  }

  /** Runs `work` while the tutorial's gateway runs on the workstation, if the cluster is of that kind. */
  async withGateway(work: () => Promise<unknown>): Promise<void> {
    await this.follow('tutorial', 'tangaroa gateway');
    try {
      await work();
    } finally {
      if (this.#isEtcd) await this.operator.interrupt();
    }
  }

  /** Takes the steps for remote etcd programs to which a section links, and no others. */
  async followEtcdLinks(where: string, newcomers: readonly number[] = []): Promise<void> {
    if (!this.#hasRemoteProgram) return;
    const text = sectionOf(where);
    if (text.includes('#open-a-nodes-port)')) {
      await this.#openPorts(newcomers);
      await this.followEtcdLinks("etcd#Open a node's port");
    }
    if (text.includes('#let-a-program-trust-the-nodes)')) await this.follow('etcd', 'nodes.pem');
  }

  async put(key: string, value: string): Promise<void> {
    if (this.#isEtcd)
      await this.withGateway(() => this.operator.ask(`etcdctl put ${key} ${value}`));
    else await this.operator.ask(`tangaroa put ${key} ${value}`);
  }

  async get(key: string): Promise<string> {
    if (!this.#isEtcd) return this.operator.ask(`tangaroa get ${key}`);
    let value = '';
    await this.withGateway(async () => {
      value = await this.operator.ask(`etcdctl get ${key} --print-value-only`);
    });
    return value;
  }

  /** Checks that exactly the expected voters and standbys are up, as the client in `directory` of the host `at` sees them. */
  async expectMembers(at = WORKSTATION, directory = '$TANGAROA_CLUSTER'): Promise<void> {
    const listed = async (): Promise<readonly string[]> => {
      const { stdout } = await this.hosts.run(
        at,
        `tangaroa member list --json --cluster ${directory}`,
      );
      const { nodes } = JSON.parse(stdout) as { readonly nodes: readonly Record<string, string>[] };
      return nodes.map(({ id, standing, health }) => `${id} ${standing} ${health}`).sort();
    };
    const voters = this.voters.map((each) => `n${each} voter up`);
    const standbys = this.standbys.map((each) => `n${each} standby up`);
    await expectSoon(listed, [...voters, ...standbys].sort());
  }

  /** Checks the members, and writes. With etcd, each port must refuse what its role lacks, and serve the remote program. */
  async expectHealthy(): Promise<void> {
    await this.expectMembers();
    if (!this.#isEtcd) return this.put('healthy', 'yes');
    if (!this.#hasRemoteProgram) await this.put('healthy', 'yes');
    for (const at of this.#members) {
      await expectSoon(() => this.operator.typeOn(at, "! etcdctl del '' --from-key"), DENIED);
      await expectSoon(() => this.operator.typeOn(at, 'etcdctl endpoint health'), HEALTHY);
      if (!this.#hasRemoteProgram) continue;
      const put = this.#recipeFor(at, 'etcd', '--cacert ca.pem');
      await expectSoon(() => this.operator.type(put, PROGRAMS), OK);
    }
  }

  /** Writes while one voter is stopped. */
  async expectToleratesFault(): Promise<void> {
    await this.operator.typeOn(3, 'systemctl stop tangaroa');
    await vi.waitFor(() => this.put('degraded', 'yes'), WAIT);
    await this.operator.typeOn(3, 'systemctl start tangaroa');
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.hosts[Symbol.asyncDispose]();
  }
}
