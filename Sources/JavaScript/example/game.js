// The rules of a game of falling packets. game.html draws it.
const [PLAY_MS, GRAB_EVERY_MS, SPREAD_MS] = [15000, 3000, 3000];
const startOf = ({ resumedAt, openedAt, opensAt }) => resumedAt || openedAt || opensAt;

export function playRains(client, roomId, view) {
  let stop = () => {}, onChange = waitForNext;
  const played = new Set();
  const isPlayable = (rain) => rain.id.startsWith("game-") && !played.has(rain.id) && !rain.paused && client.now() < startOf(rain) + PLAY_MS;
  const room = client.join(roomId, { onRain: () => onChange(), onState: () => onChange() });

  function waitForNext() {
    stop();
    const rain = room.currentRain(isPlayable);
    if (rain) stop = client.countdown(startOf(rain), (left) => (left ? view.showSeconds(left) : play(rain)));
    else view.showSeconds(0);
  }

  async function play(rain) {
    let grab, isFalling, nextGrabAt = 0;
    function tap() {
      if (client.now() < nextGrabAt) return;
      nextGrabAt = client.now() + GRAB_EVERY_MS;
      grab = client.grab(rain.id).then(({ outcome, repeated }) => {
        if (repeated || ["limit", "soldout", "closed", "denied"].includes(outcome)) nextGrabAt = Infinity;
      }, () => {});
    }
    await new Promise((end) => {
      onChange = () => {
        stop();
        rain = room.currentRain(({ id }) => id === rain.id) || { ...rain, paused: false };
        if (rain.paused) view.stopFalling();
        else if (!isFalling) view.startFalling(tap);
        isFalling = !rain.paused;
        if (isFalling) stop = client.countdown(startOf(rain) + PLAY_MS, (left) => (left ? view.showSeconds(left) : end()));
        else if (room.currentRain((one) => isPlayable(one) && one.state === "open")) end();
        else view.showPaused();
      };
      onChange();
    });
    if (!rain.paused) played.add(rain.id);
    [onChange, nextGrabAt] = [() => {}, Infinity];
    view.stopFalling();
    view.showSeconds(0);
    await Promise.all([grab, new Promise((resolve) => setTimeout(resolve, SPREAD_MS * Math.random()))]);
    await client.request(`/v1/rains/${rain.id}/claims`).then(({ claims }) => view.showWins(claims), view.showError);
    onChange = waitForNext;
    waitForNext();
  }
}
