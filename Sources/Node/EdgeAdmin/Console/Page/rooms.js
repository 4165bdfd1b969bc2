// The live rooms and the gift catalogue, and one room with its show, its chat and its moderation.

import { at, get } from "./api.js";
import { Chat } from "./chat.js";
import { badge, card, facts, finder, h, heading, link, note, notice, reload, userText } from "./dom.js";
import * as format from "./format.js";
import { action } from "./forms.js";
import { label, t } from "./language.js";
import { namedLink } from "./names.js";
import { Listing, buttons, loadAll, stateBadge, value } from "./records.js";
import { Show } from "./show.js";

export function roomList() {
  const live = new Listing("rooms?count=25", "rooms");
  let rooms = live;
  function find(text) {
    rooms = text ? new Listing(at`search/shows?text=${text}`, "rooms") : live;
    reload();
  }
  const gifts = new Listing("gifts?", "gifts");
  const bans = new Listing("bans?count=15", "users");
  const edit = ({ id, name, price, share }) =>
    action("gift.set", { gift: id }, { text: t("Edit"), defaults: { name, share, price: (price / 100).toFixed(2) } });
  return {
    load: () => loadAll(rooms, gifts, bans),
    draw: () => [
      heading(t("Rooms"), t("Rooms that are live. Find any other by its title."), action("room.open", {}, { style: ".solid" })),
      rooms.card(rooms === live ? t("Live now") : t("Results"), finder(t("Id or title"), find),
        [[label("id"), ({ id }) => link("rooms", id), ".name"], "title", "host.wide", "opened.wide", rooms === live ? "members" : "state"]),
      h("div.grid", null,
        gifts.card(label("gift.list"), action("gift.set"), ["id", "name", "price", [label("share"), ({ share }) => `${share / 100}%`, ".number.wide"], buttons(edit)]),
        bans.card(label("user.bans"), action("user.ban"), [[label("user"), (user) => link("users", user), ".name"], buttons((user) => action("user.unban", { user }))])),
    ],
  };
}

export function roomPage(room) {
  const list = (name, key, count) => new Listing(at`rooms/${room}/${name}?count=${count}`, key);
  const [show, chat] = [new Show(room), new Chat(room)];
  const [mutes, bans] = [list("mutes", "users", 10), list("bans", "users", 10)];
  const [members, givers] = [list("members", "users", 60), list("top", "top", 10)];
  const restricted = (lift) => ["user", "until.wide", "by.wide", buttons(lift)];
  let info;
  return {
    async load() { [info] = await Promise.all([get(at`rooms/${room}`), loadAll(show, chat, mutes, bans, members, givers)]); },
    draw: () => [
      heading([userText(info.title || room), info.opened ? stateBadge(info.state) : badge(t("not on air"), "idle")], h("a", { href: "#/rooms" }, t("Back to the list")),
        action("room.publish", { room }),
        info.state !== "live" && action("room.open", { room }, { defaults: info }), action("room.close", { room })),
      h("div", null, !info.opened && show.reply.pools?.length === 0
        && notice("warn", t("This room has no campaign and is not on air. If you expected a show here, check the id."))),
      show.tiles(info), show.campaigns(),
      h("div.grid", null, show.orders(), chat.draw()),
      h("div.grid", null,
        mutes.card(label("room.mutes"), null, restricted(({ user }) => action("room.mute", { room, user, seconds: 0 }, { text: t("Lift") }))),
        bans.card(label("room.bans"), null, restricted(({ user }) => action("room.unban", { room, user }, { text: t("Lift") }))),
        card(t("Details"), null, facts(
          [label("id"), room], [label("host"), value("host", info.host)], [label("opened"), format.time(info.opened)], [t("Events"), format.count(info.offset)],
          [label("slow"), info.slow ? t("one message every {0}", format.duration(info.slow / 1000)) : t("off")])),
        givers.card(label("gift.top"), null, [[label("user"), ([user]) => namedLink("users", user), ".name"], [label("fen"), ([, fen]) => format.yuan(fen), ".number"]])),
      card(t("In the room"), action("room.kick", { room }), members.rows.length
        ? h("ul.chips", null, members.rows.map((user) => h("li", null, link("users", user)))) : note(t("The room is empty.")),
      members.pager.draw()),
    ],
  };
}
