/** The playground page. It connects the components and handles the user's input. */
import { htmlElement } from '../../../src/monitoring/dashboard/elements.ts';
import type { NodeId } from '../../../src/consensus/model/ids.ts';
import { NO_PLAN_OVERRIDES } from '../../sim/simulator/plan.ts';
import type { SimRunResult, SimFailure } from '../../sim/simulator/run.ts';
import type { SimRuntime } from '../../sim/simulator/runtime.ts';
import { ACTIONS_MAX, formatPageRoute, LINK_MS_MAX, type PageRoute } from '../run/link.ts';
import type { PlaygroundAction } from '../run/setup.ts';
import { PageAddress } from './address.ts';
import { browserSimRuntime } from './browser-runtime.ts';
import { PlaybackControls } from './playback-controls.ts';
import { ClusterPanels } from './clusters.ts';
import { MessageDetailsPanel } from './details.ts';
import { FocusKeeper } from './focus.ts';
import { FreePlayForm } from './free-play.ts';
import { bindKeyboardShortcuts } from './keys.ts';
import { renderLessonGuide } from './lesson-guide.ts';
import { LessonLinks } from './lesson-links.ts';
import { createEmptyPlayback, openPageRoute, resolvePageRoute } from './open-route.ts';
import { SimulationPlayer } from './player.ts';
import { renderSeedForm, renderSeedSummary } from './seed-form.ts';
import type { PlayableSimulation } from './playback-run.ts';
import { SerialJobQueue } from './job-queue.ts';

/** If the user prefers reduced motion, the page shows still pictures at this interval. */
const STILL_MS = 900;

export class PlaygroundApp {
  readonly #root: HTMLElement;
  readonly #runtime: SimRuntime = browserSimRuntime();
  readonly #player: SimulationPlayer = new SimulationPlayer(createEmptyPlayback(this.#runtime));
  readonly #clock: PlaybackControls;
  readonly #free: FreePlayForm;
  readonly #clusters: ClusterPanels;
  readonly #work: SerialJobQueue;
  readonly #links: LessonLinks = new LessonLinks(() => this.#restart());
  readonly #details: MessageDetailsPanel = new MessageDetailsPanel(() => this.#draw());
  readonly #guide: HTMLElement = htmlElement('section', { id: 'guide', 'aria-label': 'Lesson' });
  readonly #heartbeats: HTMLInputElement = htmlElement('input', { type: 'checkbox' });
  /** The nodes that the user has selected for the next action. */
  readonly #chosen = new Set<string>();
  readonly #still = matchMedia('(prefers-reduced-motion: reduce)');
  #route: PageRoute | null = null;
  /** The result of the simulator seed on display; null while it runs. */
  #ended: SimRunResult | SimFailure | null = null;
  #guideShown = '';
  /**
   * Whether the user has just started playback or moved the time slider. The next redraw then scrolls the diagram into
   * view, which matters on phones.
   */
  #isWatching = false;
  readonly #address: PageAddress = new PageAddress();
  readonly #focus: FocusKeeper = new FocusKeeper();
  #waitedMs = 0;

  constructor(root: HTMLElement) {
    this.#root = root;
    const changed = (): void => this.#draw();
    this.#clusters = new ClusterPanels({
      chooseFlight: (protocol, flight) => {
        this.#player.isPlaying = false;
        this.#details.explain({ protocol, flight });
        this.#draw();
      },
      chooseNode: (node) => this.#choose(node),
    });
    this.#work = new SerialJobQueue(this.#clusters.element);
    this.#clock = new PlaybackControls({
      player: this.#player,
      restart: () => this.#restart(),
      goOn: () => this.#continuation,
      changed: () => {
        this.#isWatching = true;
        this.#draw();
      },
      queue: (job) => {
        this.#isWatching = true;
        this.#enqueue(job);
      },
    });
    this.#free = new FreePlayForm({
      act: (action) => this.#act(action),
      chosen: this.#chosen,
      changed,
      copyLink: () => this.#copyLink(),
    });
    const watch = renderSeedForm((seed, protocol) =>
      this.#navigate({ type: 'seed', seed, fixed: { ...NO_PLAN_OVERRIDES, protocol } }),
    );
    this.#free.element.append(watch);
    this.#heartbeats.addEventListener('change', changed);
    const heartbeats = htmlElement(
      'label',
      { class: 'heartbeats' },
      this.#heartbeats,
      ' Show heartbeats, too',
    );
    root.replaceChildren(
      this.#links.element,
      htmlElement('div', { class: 'side' }, this.#guide, this.#details.element, heartbeats),
      this.#clusters.element,
      this.#clock.element,
    );
    bindKeyboardShortcuts({
      toggle: () => (this.#continuation === null ? this.#clock.toggle() : this.#replayStep()),
      step: (direction) => this.#clock.step(direction),
      next: () => this.#next(),
    });
  }

  open(hash: string): void {
    if (!this.#address.opens(hash)) return;
    const { route, fault } = resolvePageRoute(hash);
    this.#enqueue(async () => {
      await this.#show(route);
      if (fault !== null) this.#details.showNotice(fault);
    });
  }

  async #show(route: PageRoute): Promise<void> {
    if ((route.atMs ?? 0) > 0)
      this.#guide.replaceChildren(htmlElement('p', {}, 'One moment: replaying this run.'));
    const playback = await openPageRoute(route, this.#runtime);
    this.#route = route;
    this.#ended = null;
    this.#guideShown = '';
    this.#chosen.clear();
    this.#details.clear();
    if (playback.type === 'seed') void playback.seed.outcome.then((ended) => (this.#ended = ended));
    const stepStartMs =
      playback.type === 'lesson' ? playback.progress.stepStartMs(playback.progress.stepIndex) : 0;
    this.#player.show(playback, Math.max(route.atMs ?? 0, stepStartMs));
    // Open a lesson paused, so that the user can read the step's text first.
    this.#player.isPlaying = playback.type !== 'lesson' && route.isPaused !== true;
    this.#isWatching = playback.type !== 'lesson';
    this.#address.opened(route, this.#player);
  }

  #navigate(route: PageRoute): void {
    const link = formatPageRoute(route);
    // Show the route directly if the URL stays the same, because the browser then fires no `hashchange` event.
    if (link === location.hash) this.#enqueue(() => this.#show(route));
    else location.hash = link;
  }

  #restart(): void {
    const route = this.#route;
    if (route?.type === 'run')
      this.#navigate({ type: 'run', setup: route.setup, actions: [], atMs: 0 });
    else if (route?.type === 'lesson') this.#navigate({ type: 'lesson', name: route.name });
    else this.#player.seek(0);
  }

  #enqueue(job: () => Promise<void> | void): void {
    void this.#work.add(job).then(() => this.#draw());
  }

  /** Whether playback of the current step has started. */
  get #hasBegun(): boolean {
    const { playback, isPlaying, shownMs } = this.#player;
    if (playback.type !== 'lesson') return isPlaying;
    return isPlaying || shownMs > playback.progress.stepStartMs(playback.progress.stepIndex);
  }

  /** The callback that continues the lesson; null until the current step has been played to its end. */
  get #continuation(): (() => void) | null {
    const { playback, isAtEnd } = this.#player;
    if (playback.type !== 'lesson' || !isAtEnd || !playback.progress.isDone) return null;
    return playback.progress.isLast ? () => this.#replayStep() : () => this.#next();
  }

  #next(): void {
    const { playback, shownMs } = this.#player;
    if (playback.type !== 'lesson') return;
    const { progress } = playback;
    const after = progress.stepIndexAt(shownMs) + 1;
    if (after <= progress.stepIndex) {
      this.#player.isPlaying = false;
      this.#player.seek(progress.stepStartMs(after));
      this.#draw();
      return this.#scrollToGuide();
    }
    if (!progress.isDone || progress.isLast) return;
    this.#enqueue(async () => {
      this.#player.seek(playback.nowMs());
      this.#details.clear();
      await progress.next();
      this.#player.isPlaying = false;
      this.#scrollToGuide();
    });
  }

  #scrollToGuide(): void {
    if (this.#guide.getBoundingClientRect().top < 0) this.#guide.scrollIntoView();
  }

  #skipToStepEnd(): void {
    const { playback } = this.#player;
    if (playback.type !== 'lesson') return;
    this.#enqueue(async () => {
      await playback.progress.finishStep();
      this.#player.seek(playback.nowMs());
    });
  }

  #replayStep(): void {
    const { playback, shownMs } = this.#player;
    if (playback.type !== 'lesson') return;
    this.#player.seek(playback.progress.stepStartMs(playback.progress.stepIndexAt(shownMs)));
    this.#player.isPlaying = true;
    this.#isWatching = true;
  }

  /** Leaves the lesson, but keeps its clusters, so that the user can experiment with them. */
  #switchToFreePlay(): void {
    const { playback } = this.#player;
    if (playback.type !== 'lesson') return;
    const { setup, actions, nowMs: atMs } = playback.run;
    this.#navigate({ type: 'run', setup, actions, atMs });
  }

  #choose(node: NodeId): void {
    if (!this.#chosen.delete(node)) this.#chosen.add(node);
    this.#draw();
  }

  #act(action: PlaygroundAction): void {
    const { playback } = this.#player;
    if (playback.type !== 'run') return;
    this.#enqueue(async () => {
      // Round up: an action at a past time would force a replay of the whole run.
      const atMs = Math.ceil(this.#player.shownMs);
      const earlier = playback.run.actions.filter((each) => each.atMs <= atMs);
      if (earlier.length >= ACTIONS_MAX || atMs > LINK_MS_MAX)
        return this.#details.showNotice('This run is too long for a link. Go back, or start over.');
      await playback.run.advance(atMs);
      await playback.run.act(action, atMs);
      this.#player.seek(atMs);
      this.#player.isPlaying = true;
      this.#isWatching = true;
      this.#updateAddress(true);
    });
  }

  #updateAddress(isUrgent = false): void {
    if (this.#route !== null) this.#address.update(this.#route, this.#player, isUrgent);
  }

  #copyLink(): void {
    this.#player.isPlaying = false;
    this.#updateAddress(true);
    // Browsers offer no clipboard API to pages served over plain HTTP from another computer.
    const clipboard = navigator.clipboard as Clipboard | undefined;
    const copied = clipboard?.writeText(location.href) ?? Promise.reject(new Error('no clipboard'));
    copied.then(
      () => this.#details.showNotice('The link is copied.'),
      () => this.#details.showNotice('Copy the address of this page: it links to this moment.'),
    );
  }

  /** Advances playback and draws the next animation frame. */
  async tick(elapsedMs: number): Promise<void> {
    await this.#work.add(() => (this.#player.isPlaying ? this.#playStep(elapsedMs) : undefined));
    this.#draw();
  }

  /** Advances playback, but pauses at the start of the next lesson step, even when the user replays an earlier step. */
  async #playStep(elapsedMs: number): Promise<void> {
    const { playback, shownMs } = this.#player;
    await this.#play(elapsedMs);
    if (playback.type !== 'lesson' || playback !== this.#player.playback) return;
    const after = playback.progress.stepIndexAt(shownMs) + 1;
    if (playback.progress.stepIndexAt(this.#player.shownMs) < after) return;
    this.#player.seek(playback.progress.stepStartMs(after));
    this.#player.isPlaying = false;
  }

  async #play(elapsedMs: number): Promise<void> {
    if (!this.#still.matches) return this.#player.play(elapsedMs);
    this.#waitedMs += elapsedMs;
    if (this.#waitedMs < STILL_MS / this.#player.speed) return;
    this.#waitedMs = 0;
    await this.#player.stepForward();
  }

  #draw(): void {
    if (this.#route === null) return;
    this.#focus.redraw(() => this.#drawParts());
    this.#updateAddress();
  }

  #drawParts(): void {
    const { playback, shownMs, isPlaying } = this.#player;
    this.#clusters.draw(playback.parts(), {
      ms: shownMs,
      showsHeartbeats: this.#heartbeats.checked,
      isStill: !isPlaying,
      chosenNodes: this.#chosen,
      chosenFlight: (protocol) => this.#details.chosenOf(protocol),
    });
    this.#clock.draw();
    this.#details.updateLegend(playback.parts());
    this.#drawGuide(playback);
    if (playback.type === 'run') this.#free.draw(playback.run, shownMs);
    if (!this.#isWatching) return;
    this.#clusters.reveal(this.#clock.element.getBoundingClientRect().top);
    // The keyboard's focus matters more than the whole picture.
    this.#guide.querySelector(':focus-visible')?.scrollIntoView({ block: 'nearest' });
    this.#isWatching = false;
  }

  /** Redraws the lesson guide only if its content has changed, to keep the user's scroll position and input. */
  #drawGuide(playback: PlayableSimulation): void {
    const progress = playback.type === 'lesson' ? playback.progress : null;
    const number = progress?.stepIndexAt(this.#player.shownMs) ?? 0;
    // Only the newest step's events can change. In a replayed earlier step, all events count as seen.
    const seen = progress?.step.expectedEvents.map((event) => progress.hasSeen(event)).join();
    const shown = [
      playback.type,
      progress?.lesson.name,
      progress?.stepIndex,
      number,
      seen,
      progress !== null && this.#hasBegun,
      this.#ended !== null,
    ].join(' ');
    if (shown === this.#guideShown) return;
    this.#guideShown = shown;
    this.#links.draw(playback);
    this.#root.dataset['shown'] = playback.type;
    const preferred = progress?.lesson.steps[number]?.preferredCluster;
    if (preferred !== undefined) this.#clusters.prefer(preferred);
    // Screen readers should announce new steps, but not changes to forms.
    this.#guide.setAttribute('aria-live', playback.type === 'run' ? 'off' : 'polite');
    this.#guide.replaceChildren(...this.#guideOf(playback));
  }

  #guideOf(playback: PlayableSimulation): readonly Node[] {
    switch (playback.type) {
      case 'run':
        return [this.#free.element];
      case 'seed':
        return renderSeedSummary(
          this.#route?.type === 'seed' ? this.#route.seed : 0,
          playback.seed,
          this.#ended,
        );
      case 'lesson':
        return renderLessonGuide(
          playback.progress,
          playback.progress.stepIndexAt(this.#player.shownMs),
          this.#hasBegun,
          {
            play: () => this.#clock.toggle(),
            next: () => this.#next(),
            skip: () => this.#skipToStepEnd(),
            replayStep: () => this.#replayStep(),
            open: (name) => this.#navigate({ type: 'lesson', name }),
            playOn: () => this.#switchToFreePlay(),
          },
        );
    }
  }
}
