// The live rooms and the gift catalogue, and one room with its chat and its moderation.

import { at, get } from "./api.js";
import { card, facts, h, heading, link, note, tiles, userText } from "./dom.js";
import * as format from "./format.js";
import { action } from "./forms.js";
import { label, t } from "./language.js";
import { Listing, buttons, loadAll, stateBadge, value } from "./records.js";

export function roomList() {
  const rooms = new Listing("rooms?count=25", "rooms");
  const gifts = new Listing("gifts?", "gifts");
  const bans = new Listing("bans?count=15", "users");
  const edit = ({ id, name, price, share }) =>
    action("gift.set", { gift: id }, { text: t("Edit"), defaults: { name, share, price: (price / 100).toFixed(2) } });
  return {
    load: () => loadAll(rooms, gifts, bans),
    draw: () => [
      heading(t("Rooms"), t("Rooms that are live. Search above for any other."), action("room.open", {}, { style: ".solid" })),
      rooms.card(t("Live now"), null, [[label("id"), ({ id }) => link("rooms", id), ".name"], "title", "host.wide", "opened.wide", "members"]),
      h("div.grid", null,
        gifts.card(label("gift.list"), action("gift.set"), ["id", "name", "price", [label("share"), ({ share }) => `${share / 100}%`, ".number.wide"], buttons(edit)]),
        bans.card(label("user.bans"), action("user.ban"), [[label("user"), (user) => link("users", user), ".name"], buttons((user) => action("user.unban", { user }))])),
    ],
  };
}

function nameIn(info) {
  try {
    const { name } = JSON.parse(info);
    return typeof name === "string" && name;
  } catch {
    return null;
  }
}

/** The chat moves under the pointer, so each action shows its message before it runs. */
function chatCard(room, chat) {
  const moderate = ({ id, user, text }) => [
    ["room.pin", t("Pin")], ["room.delete", t("Delete")], ["room.mute", t("Mute")], ["room.ban", t("Ban")],
  ].map(([name, short]) => action(name, { room, id, user }, {
    text: short, facts: [[label("text"), userText(text)]], defaults: name === "room.mute" ? { seconds: "10m" } : {},
  }));
  const message = ({ user, info, text, at: sent }) => [
    h("small", null, format.clock(sent), " ", userText(nameIn(info)), " ", link("users", user)), h("div", null, userText(text)),
  ];
  return chat.card(t("Chat"), ["room.unpin", "room.set", "room.shield"].map((name) => action(name, { room })), [[label("text"), message, ".name"], buttons(moderate)]);
}

export function roomPage(room) {
  const list = (name, key, count) => new Listing(at`rooms/${room}/${name}?count=${count}`, key);
  const [chat, mutes, bans] = [list("messages", "messages", 12), list("mutes", "users", 10), list("bans", "users", 10)];
  const [members, givers] = [list("members", "users", 60), list("top", "top", 10)];
  const restricted = (lift) => ["user", "until.wide", "by.wide", buttons(lift)];
  let info;
  return {
    async load() { [info] = await Promise.all([get(at`rooms/${room}`), loadAll(chat, mutes, bans, members, givers)]); },
    draw: () => [
      heading([userText(info.title || room), stateBadge(info.state)], h("a", { href: "#/rooms" }, t("Back to the list")),
        ["room.attach", "room.detach", "room.publish"].map((name) => action(name, { room })),
        info.state !== "live" && action("room.open", { room }, { defaults: info }), action("room.close", { room })),
      tiles(
        [label("members"), format.count(info.members), t("connections")], [label("users"), format.count(info.users), t("counted on each node")],
        [label("likes"), format.count(info.likes)], [t("Events"), format.count(info.offset), t("published")]),
      chatCard(room, chat),
      h("div.grid", null,
        mutes.card(label("room.mutes"), null, restricted(({ user }) => action("room.mute", { room, user, seconds: 0 }, { text: t("Lift") }))),
        bans.card(label("room.bans"), null, restricted(({ user }) => action("room.unban", { room, user }, { text: t("Lift") }))),
        card(t("Details"), null, facts(
          [label("id"), room], [label("host"), value("host", info.host)], [label("opened"), format.time(info.opened)],
          [label("slow"), info.slow ? t("one message every {0}", format.duration(info.slow / 1000)) : t("off")])),
        givers.card(label("gift.top"), null, [[label("user"), ([user]) => link("users", user), ".name"], [label("fen"), ([, fen]) => format.yuan(fen), ".number"]])),
      card(t("In the room"), action("room.kick", { room }), members.rows.length
        ? h("ul.chips", null, members.rows.map((user) => h("li", null, link("users", user)))) : note(t("The room is empty.")),
      members.pager.draw()),
    ],
  };
}
