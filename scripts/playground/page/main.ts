/** The playground's entry point: opens the route in the URL, and runs the animation loop. */
import { htmlElement, elementById } from '../../../src/monitoring/dashboard/elements.ts';
import { PlaygroundApp } from './app.ts';

const app = new PlaygroundApp(elementById('app'));
app.open(location.hash);
addEventListener('hashchange', () => app.open(location.hash));

/** Some browsers never deliver an animation frame, for example headless ones. */
const FRAME_WAIT_MS_MAX = 100;

let lastMs = performance.now();
async function draw(): Promise<void> {
  const nowMs = performance.now();
  await app.tick(nowMs - lastMs);
  lastMs = nowMs;
  await nextFrame();
}

function nextFrame(): Promise<void> {
  return new Promise((resolve) => {
    requestAnimationFrame(() => resolve());
    if (!document.hidden) setTimeout(resolve, FRAME_WAIT_MS_MAX);
  });
}

/** Draws until something fails. Then the page shows the error and stops. */
async function go(): Promise<void> {
  try {
    for (;;) await draw();
  } catch (error) {
    const text = error instanceof Error ? error.message : String(error);
    elementById('app').prepend(
      htmlElement('p', { class: 'fault', role: 'alert' }, `The run ended: ${text}`),
    );
    throw error;
  }
}

void go();
