/**
 * The dashboard's page. Its scripts (`src/monitoring/dashboard/`) fill the elements with ids. All links are relative, so
 * that a proxy may serve it below a path.
 */

export const DASHBOARD_SCRIPT = 'monitoring/dashboard/main.js';

export const DASHBOARD_HTML: string = `<!doctype html>
<html lang="en">
<head>
<meta charset="utf-8">
<meta name="viewport" content="width=device-width, initial-scale=1">
<meta name="color-scheme" content="light dark">
<title>Tangaroa</title>
<link rel="icon" href="data:,">
<link rel="stylesheet" href="dashboard.css">
<script type="module" src="${DASHBOARD_SCRIPT}"></script>
</head>
<body>
<header>
<h1 id="cluster">Tangaroa</h1>
<p id="seen-by"></p>
</header>
<main>
<p id="starting">This page needs JavaScript. <a href="status">status</a> has the same data as JSON.</p>
<p id="connection" role="alert"></p>
<section class="verdict">
<div>
<h2 id="mood" role="status"></h2>
<p id="verdict"></p>
</div>
<div id="voters"></div>
<p id="facts"></p>
</section>
<section>
<h2>Nodes</h2>
<div id="members"></div>
</section>
<section>
<h2>Recent activity</h2>
<div id="plots" tabindex="0" aria-label="Leaders, commands and times to commit. The arrow keys move through the seconds.">
<div id="time"></div>
<div id="cursor" hidden></div>
</div>
<p class="axis"><span id="from"></span><span id="readout" role="status"></span><span id="to"></span></p>
</section>
<div class="columns">
<section>
<h2>Events</h2>
<div id="events"></div>
</section>
<section>
<h2>Evidence</h2>
<div id="evidence"></div>
</section>
</div>
<section>
<details>
<summary>Clients that the configuration lists</summary>
<div id="clients"></div>
</details>
</section>
</main>
<footer><a href="status">status</a> <a href="readyz">ready</a> <a href="metrics">metrics</a></footer>
</body>
</html>
`;
