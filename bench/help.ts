export function benchHelpText(reports: readonly { name: string; summary: string }[]): string {
  const lines = reports.map(({ name, summary }) => `  ${name.padEnd(12)}${summary}`);
  return `npm run bench -- [report] [options]

Measures real processes on this machine, with synced disks and real links. Each round measures every row once. Figures
are medians over the rounds, with the lowest and the highest value.

Reports:
${lines.join('\n')}

Measurements:
  --quick           a small comparison that ends within two minutes: Tangaroa, 4 nodes, beside plain Raft, 3 nodes
  --subjects LIST   such as tangaroa:4,raft:3,etcd:3 (name:nodes); the report ablation also knows its steps, such as chain:4
  --in-flight LIST  operations in flight, closed loop
  --rates LIST      operations due each second, open loop (report workloads)
  --value-bytes N   size of a value (default 200; for the state in the report backups: 65536)
  --clients N       client keys, or connections to etcd (default: one for each 256 in flight)
  --data FILE       adds a row that imports this file of JSON lines with key and value (report workloads)
  --delay TIME      delay of each link in each direction, for the report wan (default 40ms)
  --kills N         how often to kill the leader, for the report failover (default 30)
  --puts N          puts while a node is away, for the report snapshots (default 1000000)
  --keys N          keys in the state, for the reports snapshots and backups (default 100000 and 16000)

The run:
  --seconds N       length of each measurement (default 5)
  --warm-up N       seconds before each row (default 1), and 20 N before the first one
  --rounds N        (default 3)
  --minutes N       begins no further measurement after N minutes (default 60, with --quick 1.5)
  --directory DIR   a directory on the disk to measure (default: the system's temporary directory)

Output:
  --processes       adds the resources that each process used
  --json [FILE]     writes all results, with every round. Without FILE, they go to standard output instead of the tables
  --html FILE       writes a self-contained page with plots
  --chart FILE      writes where the cost goes as an SVG file (report ablation)
  --compare FILE    adds the ratios to an earlier run's JSON, marked if they exceed the spread of the rounds
  --from FILE       measures nothing, but shows the results of an earlier run's JSON

Exit codes: 0 measured, 1 something failed, 2 wrong arguments, 130 stopped.
`;
}
