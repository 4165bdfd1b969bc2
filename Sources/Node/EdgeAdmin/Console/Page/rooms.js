// The live rooms, and one room with its viewers and top givers.

import { get } from "./api.js";
import { Pager, badge, card, code, empty, facts, finder, h, heading, linkTo, note, table, tiles } from "./dom.js";
import * as format from "./format.js";

const PAGE_SIZE = 25;
const SHOWN_USERS = 60;

/** Keeps right-to-left text from reordering its neighbours. */
const userText = (text) => h("bdi", null, text);

export function roomList() {
  const pager = new Pager();
  let rooms;
  return {
    async load() {
      ({ rooms, cursor: pager.next } = await get(`rooms?count=${PAGE_SIZE}&cursor=${encodeURIComponent(pager.cursor)}`));
    },
    draw: () => [
      heading("Rooms", "Rooms that are live, and their audiences"),
      card("Newest first", finder("rooms", "Go to a room's id"),
        rooms.length
          ? table([
            ["Id", (room) => h("a", { href: linkTo("rooms", room.id) }, room.id), ".name"],
            ["Title", (room) => userText(room.title), ".name"], ["Host", (room) => userText(room.host), ".name.wide"],
            ["Opened", (room) => format.time(room.opened), ".wide.tight"],
            ["Viewers", (room) => format.count(room.members), ".number"],
          ], rooms)
          : empty("No room is live", "A room is listed after ", code("downpour room open"), ". To see any other room, enter its id."),
        pager.draw()),
    ],
  };
}

export function roomPage(id) {
  const path = `rooms/${encodeURIComponent(id)}`;
  let room, members, givers;
  return {
    async load() {
      [room, members, givers] = await Promise.all([get(path), get(`${path}/members?count=${SHOWN_USERS}`), get(`${path}/top?count=10`)]);
    },
    draw: () => [
      heading([userText(room.title || id), badge(room.state, room.state === "live" ? "good" : "idle")], h("a", { href: "#/rooms" }, "All rooms")),
      tiles(
        ["Viewers", format.count(room.members), "connections"], ["Users", format.count(room.users), "counted on each node"],
        ["Likes", format.count(room.likes), "in all"], ["Events", format.count(room.offset), "published"]),
      h("div.grid", null,
        card("Details", null, facts(
          ["Id", id], ["Host", userText(room.host ?? "–")], ["Opened", format.time(room.opened)],
          ["Slow mode", room.slow ? `one message every ${format.duration(room.slow / 1000)}` : "off"])),
        card("Top givers", null, givers.top.length
          ? table([["User", ([user]) => userText(user), ".name"], ["Gifts", ([, fen]) => format.yuan(fen), ".number"]], givers.top)
          : note("No gift has been sent in this room."))),
      card("In the room", null, members.users.length
        ? h("ul.chips", null, members.users.map((user) => h("li", null, userText(user)))) : note("The room is empty."),
      members.cursor !== "0" && note("For the other users, run ", code("downpour room members"), ".")),
    ],
  };
}
