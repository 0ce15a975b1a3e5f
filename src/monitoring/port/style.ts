/** The dashboard's style sheet, for light and dark mode, wide screens and phones. */
const COLOURS: Readonly<Record<string, readonly [light: string, dark: string]>> = {
  paper: ['#f7f8f8', '#0f1516'],
  sheet: ['#ffffff', '#161e1f'],
  ink: ['#15211f', '#e3eae9'],
  soft: ['#5b6967', '#94a3a1'],
  line: ['#dfe4e3', '#2a3536'],
  well: ['#177a55', '#57c596'],
  worn: ['#9a6200', '#e0a848'],
  lost: ['#b3261e', '#ff8a7e'],
  wash: ['#fbeeec', '#331c1a'],
  series: ['#0c6b7d', '#5fc3d6'],
  band0: ['#cfe6ea', '#1d434b'],
  band1: ['#f3dfc9', '#4a3622'],
  band2: ['#d7e6cf', '#2c4326'],
  band3: ['#e4d9ee', '#3d3050'],
  band4: ['#f1e8b8', '#474020'],
  band5: ['#f3d3da', '#4b2a33'],
};

function variables(mode: 0 | 1): string {
  const all = Object.entries(COLOURS).map(([name, colours]) => `--${name}:${colours[mode]};`);
  return all.join('');
}

const BANDS = [0, 1, 2, 3, 4, 5]
  .map((at) => `.bands [data-leader="${at}"]{background:var(--band${at})}`)
  .join('\n');

export const DASHBOARD_CSS: string = `:root{color-scheme:light dark;${variables(0)}}
@media (prefers-color-scheme:dark){:root{${variables(1)}}}
*{box-sizing:border-box}
html{font:15px/1.5 system-ui,-apple-system,'Segoe UI',Roboto,'Helvetica Neue',sans-serif;-webkit-text-size-adjust:100%}
body{margin:0 auto;max-width:1120px;padding:18px 28px 40px;background:var(--paper);color:var(--ink);font-variant-numeric:tabular-nums}
header{display:flex;align-items:baseline;gap:10px;font-size:14px}
h1{font-size:14px;font-weight:650;margin:0}
h2{font-size:14px;font-weight:650;margin:0 0 8px}
h3{font-size:15px;font-weight:600;margin:0 0 6px}
p{margin:0}
a{color:inherit;text-underline-offset:2px}
:focus-visible{outline:2px solid var(--series);outline-offset:3px;border-radius:2px}
code{font:12.5px/1.4 ui-monospace,'SF Mono',Menlo,Consolas,monospace;overflow-wrap:anywhere}
header p,footer,.quiet,#facts{color:var(--soft)}
section{border-top:1px solid var(--line);padding:14px 0 22px}
#connection:empty{display:none}
#connection,#starting{background:var(--wash);border-radius:6px;padding:8px 14px;margin:12px 0}
.stale section{opacity:.5}

.verdict{border:0;display:grid;grid-template-columns:1fr auto;gap:4px 40px;align-items:start;padding-top:10px}
.verdict h2{font-size:26px;line-height:1.3;letter-spacing:-.015em;margin:0 0 2px;color:var(--well)}
[data-mood="worn"] #mood{color:var(--worn)}
[data-mood="lost"] #mood{color:var(--lost)}
#verdict{max-width:75ch;text-wrap:pretty}
#facts{grid-column:1/-1}
.voters{text-align:right;color:var(--soft)}
.voters ul{display:flex;flex-wrap:wrap;justify-content:flex-end;gap:8px;list-style:none;margin:13px 0 8px;padding:0}

.mark{display:inline-block;width:11px;height:11px;border-radius:50%;background:var(--well);flex:none}
.mark.silent{background:none;box-shadow:inset 0 0 0 2.5px var(--worn)}
.mark.stuck{background:var(--worn)}
.mark.faulty{border-radius:1px;background:var(--lost);transform:rotate(45deg) scale(.85)}

table{border-collapse:collapse;width:100%}
#members{overflow-x:auto}
th,td{text-align:left;font-weight:400;padding:5px 20px 5px 0;border-top:1px solid var(--line);vertical-align:baseline}
thead th{border:0;padding-top:0;color:var(--soft);font-size:13px}
tbody th{font-weight:600;white-space:nowrap}
.members .state{width:40%;position:relative;padding-left:21px}
.state .mark{position:absolute;left:0;top:11px}
.log,.behind,.heard{text-align:right;white-space:nowrap}
.address,.key{color:var(--soft);white-space:nowrap}
tr>:last-child{padding-right:0}
.tag{margin-left:8px;font-weight:400;font-size:13px;color:var(--soft)}
.tag.leads{color:var(--series);font-weight:600}

#plots{position:relative}
#cursor{position:absolute;top:22px;bottom:0;width:1px;background:var(--soft);pointer-events:none}
figure{margin:0 0 12px}
figcaption{display:flex;flex-wrap:wrap;gap:0 18px;font-size:13px;color:var(--soft);margin-bottom:4px}
figcaption .title{color:var(--ink)}
figcaption b{font-weight:600;color:var(--ink)}
.canvas{position:relative;height:80px;border-bottom:1px solid var(--line);border-top:1px dotted var(--line)}
.canvas svg{position:absolute;inset:0;width:100%;height:100%;overflow:visible}
.canvas .top{position:absolute;right:0;top:-20px;font-size:12px;color:var(--soft)}
path{fill:none;stroke:var(--series);stroke-width:1.6;stroke-linejoin:round;stroke-linecap:round}
path.faint{opacity:.4}
.bands{position:relative;height:26px;list-style:none;margin:0;padding:0;overflow:hidden}
.bands li{position:absolute;top:0;bottom:0;padding:3px 8px;font-size:13px;line-height:20px;white-space:nowrap;overflow:hidden;border-right:1px solid var(--paper)}
${BANDS}
.bands [data-leader="none"]{background:repeating-linear-gradient(135deg,var(--lost) 0 1.5px,transparent 1.5px 5px);min-width:2px;color:transparent}
.axis{display:flex;justify-content:space-between;gap:16px;font-size:13px;color:var(--soft);min-height:20px}
#readout{color:var(--ink);text-align:center}
.unseen{position:absolute;width:1px;height:1px;overflow:hidden;clip-path:inset(50%)}

.columns{display:grid;grid-template-columns:1fr 1fr;gap:0 40px;align-items:start}
article+article{margin-top:16px}
article ul{margin:0 0 8px;padding-left:18px}
article p{margin-bottom:8px;max-width:70ch;text-wrap:pretty}
.events{list-style:none;margin:0;padding:0}
.events li{display:grid;grid-template-columns:5.2em 1fr;padding:2px 0}
.events time{color:var(--soft)}
.events [data-type="evidence"] span,.events [data-type="divergence"] span{color:var(--lost)}
summary{cursor:pointer;font-size:14px;font-weight:650}
details table{margin-top:10px}
footer{font-size:14px;border-top:1px solid var(--line);padding-top:12px}
footer a{margin-right:12px}

@media (max-width:900px){.members .key{display:none}.columns{grid-template-columns:1fr}}
@media (max-width:640px){
body{padding:12px 16px 32px}
.verdict{grid-template-columns:1fr}
.voters{text-align:left}
.voters ul{justify-content:flex-start;margin:6px 0 2px}
.members thead,.members .address{display:none}
.members tr{display:grid;grid-template-columns:repeat(3,auto);justify-content:space-between;border-top:1px solid var(--line);padding:7px 0}
.members th,.members td{border:0;padding:1px 0;text-align:left;white-space:normal;width:auto}
.members .node,.members .state{grid-column:1/-1}
.members .state{width:auto;padding-left:21px}
.state .mark{top:7px}
.canvas .top{top:2px}
.members .log::before,.members .behind::before,.members .heard::before{content:attr(data-title) ' ';color:var(--soft);font-size:13px}
}
`;
