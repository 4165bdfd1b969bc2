// Plays the host's stream behind the stage, and keeps it going.
//
// The browser's own player gets a URL: the one that the host pasted, or the HLS of the shop's
// server. That server's WebRTC is tried beside it, and takes over as soon as it has pictures. A
// stream can stop without any error, so both are judged by their progress alone.

import { config } from "./api.js";
import { fill, h, t } from "./dom.js";
import { Receiver } from "./whep.js";

const TICK_MS = 250;
// A picture that has stood for this long has stalled.
const STALL_MS = 2500;
// How long an attempt may go without progress. For a URL it doubles, as the network may be slow.
const PATIENCE_MS = 6000;
const MAX_PATIENCE_MS = 24_000;
// The pause between attempts: while the stream is known to run, for a guest, and otherwise.
const SOON_MS = 400;
const GUEST_MS = 1000;
const LATER_MS = 5000;
// WebRTC is tried alone at first, which spares most viewers a change of the picture.
const HEAD_START_MS = 1500;
// The longest pause between attempts at WebRTC while HLS plays.
const MAX_UPGRADE_MS = 60_000;

const now = () => performance.now();

// Remembers when a value last changed.
class Progress {
  #value = 0;
  #at = now();
  hasBegun = false;

  note(value) {
    if (value === this.#value) return;
    [this.#value, this.#at, this.hasBegun] = [value, now(), true];
  }

  // Waiting for the viewer is no stall.
  excuse() {
    this.#at = now();
  }

  get idleMs() {
    return now() - this.#at;
  }

  get isMoving() {
    return this.hasBegun && this.idleMs < STALL_MS;
  }
}

// Browsers start a video by themselves only if it is muted. Some wait for a tap even then.
const start = (video) => video.play().catch(({ name }) => {
  if (name !== "NotAllowedError" || video.muted) return;
  video.muted = true;
  start(video);
});

function clear(video) {
  video.srcObject = null;
  video.removeAttribute("src");
  video.load();
}

// One stream, from its first attempt until it is stopped.
class Playback {
  #video;
  #source;
  // The attempt with the URL, and the one with WebRTC.
  #file;
  #rtc;
  #fileEndedAt = -Infinity;
  #rtcEndedAt = -Infinity;
  #rtcFailures = 0;
  #patienceMs = PATIENCE_MS;
  #resumeAt = 0;
  // A crowd should not retry at the same moment.
  #spread = 1 + Math.random() / 2;
  #startedAt = now();
  hasMoved = false;

  constructor(video, source) {
    [this.#video, this.#source] = [video, source];
    if (source.whep) this.#fileEndedAt = now() + HEAD_START_MS;
  }

  get isMoving() {
    return Boolean(this.#rtc?.isShown || this.#file?.played.isMoving);
  }

  get isStarting() {
    return !this.hasMoved && !this.#video.error && now() - this.#startedAt < PATIENCE_MS;
  }

  get needsTap() {
    const { paused, ended, error } = this.#video;
    return Boolean(this.#file || this.#rtc?.isShown) && paused && !ended && !error;
  }

  step(basePauseMs) {
    const pauseMs = basePauseMs * this.#spread;
    if (this.#source.whep) this.#stepWebRTC(pauseMs);
    if (!this.#rtc?.isShown) this.#stepFile(pauseMs);
    this.hasMoved ||= this.isMoving;
  }

  stop() {
    this.#rtc?.receiver.close();
    clear(this.#video);
  }

  #stepWebRTC(pauseMs) {
    const rtc = this.#rtc;
    if (!rtc) {
      if (!this.isMoving) this.#rtcFailures = 0;
      if (now() - this.#rtcEndedAt < Math.min(pauseMs * 2 ** this.#rtcFailures, MAX_UPGRADE_MS)) return;
      this.#rtc = { receiver: new Receiver(this.#source.whep), frames: new Progress() };
    } else if (rtc.receiver.hasFailed || rtc.frames.idleMs > (rtc.isShown ? STALL_MS : PATIENCE_MS)) {
      rtc.receiver.close();
      [this.#rtc, this.#rtcEndedAt] = [undefined, now()];
      this.#rtcFailures++;
      if (!rtc.isShown) return;
      this.#fileEndedAt = now() + HEAD_START_MS;
      clear(this.#video);
    } else {
      rtc.receiver.frames().then((count) => rtc.frames.note(count));
      if (rtc.isShown || !rtc.frames.hasBegun) return;
      [rtc.isShown, this.#file] = [true, undefined];
      this.#video.removeAttribute("src");
      this.#video.srcObject = rtc.receiver.media;
      start(this.#video);
    }
  }

  #stepFile(pauseMs) {
    const [video, file] = [this.#video, this.#file];
    if (!file) return now() - this.#fileEndedAt >= pauseMs && this.#load();
    if (video.readyState && this.#resumeAt) [video.currentTime, this.#resumeAt, file.from] = [this.#resumeAt, 0, this.#resumeAt];
    // A live stream may begin at any time, and that is no progress yet.
    if (video.readyState >= video.HAVE_CURRENT_DATA) file.played.note(video.currentTime - (file.from ??= video.currentTime));
    const { buffered } = video;
    file.loaded.note(video.currentTime + (buffered.length && buffered.end(buffered.length - 1)));
    if (this.needsTap) for (const progress of [file.played, file.loaded]) progress.excuse();
    if (file.played.isMoving) this.#patienceMs = PATIENCE_MS;
    // Data that still arrives buys time, but a player can also hang while its buffer grows.
    const isStuck = file.loaded.idleMs > this.#patienceMs || file.played.idleMs > 2 * this.#patienceMs;
    if (!isStuck && !video.error && !video.ended) return;
    if (isStuck && !file.played.hasBegun) this.#patienceMs = Math.min(2 * this.#patienceMs, MAX_PATIENCE_MS);
    // A recording goes on from where it stood.
    if (video.readyState) this.#resumeAt = this.#source.isPasted && Number.isFinite(video.duration) && !video.ended ? video.currentTime : 0;
    [this.#file, this.#fileEndedAt] = [undefined, isStuck ? -Infinity : now()];
  }

  #load() {
    this.#file = { played: new Progress(), loaded: new Progress() };
    this.#video.src = this.#source.url;
    start(this.#video);
  }
}

function sourceOf({ state, streamURL, stream }, server) {
  if (state === "ended") return undefined;
  if (streamURL) return { url: streamURL, isPasted: true };
  return stream && server && {
    url: `${server.hlsURL}/${stream.name}/index.m3u8`,
    whep: server.webrtcURL && window.RTCPeerConnection && `${server.webrtcURL}/${stream.name}/whep`,
  };
}

// Returns `play(show)`, which is called whenever the show has been read.
export function addPlayer(stage) {
  const video = Object.assign(h("video", { playsinline: true, hidden: true }), { muted: true });
  const control = h("button.pill", { hidden: true });
  const notice = h("p", { id: "stream-notice", role: "status" });
  let show, server, source, playback, state;
  stage.element.prepend(video);
  stage.nav.prepend(control);
  stage.shelf.before(notice);

  function message() {
    if (playback?.isMoving || playback?.needsTap || !show || (show.state !== "live" && !source?.isPasted)) return "";
    const isWaiting = source ? !source.isPasted && state === "waiting" && !playback.hasMoved : server;
    if (isWaiting) return t("The host's picture has not started yet", "主播正在准备，画面马上就来");
    return !playback || (playback.isStarting && state !== "stalled") ? "" : t("No picture; retrying", "画面中断，重连中");
  }

  const write = (element, text) => element.textContent === text || fill(element, text);
  function draw() {
    control.hidden = !playback?.isMoving && !playback?.needsTap;
    video.hidden = !playback || Boolean(video.error) || !video.readyState;
    video.classList.toggle("wide", video.videoWidth > video.videoHeight);
    write(control, playback?.needsTap ? t("Play", "播放") : video.muted ? t("Sound on", "打开声音") : t("Sound off", "静音"));
    write(notice, message());
  }

  // A guest is not in the room, and so cannot wait to be told that the stream is back.
  function step() {
    playback?.step(source.isPasted ? LATER_MS : state === "live" ? SOON_MS : stage.client ? LATER_MS : GUEST_MS);
    draw();
  }

  function choose() {
    const next = show && !stage.signal.aborted ? sourceOf(show, server) : undefined;
    if (next?.url !== source?.url) {
      playback?.stop();
      [source, playback] = [next, next && new Playback(video, next)];
    }
    step();
  }

  const findServer = () => config().then(({ streams }) => {
    server = streams;
    choose();
  }, () => stage.signal.aborted || setTimeout(findServer, LATER_MS));

  control.onclick = () => {
    video.muted = !video.muted && !video.paused;
    video.play().catch(draw);
    draw();
  };
  stage.on("stream", (event) => (state = event.state));
  stage.every(TICK_MS, step);
  stage.signal.addEventListener("abort", choose);
  findServer();
  return (next) => {
    [show, state] = [next, next.stream?.state];
    choose();
  };
}
