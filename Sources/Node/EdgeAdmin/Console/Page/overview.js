// The first view: what needs attention, and live charts of the whole cluster.

import { access, get } from "./api.js";
import { colorOf, lineChart } from "./chart.js";
import { card, code, empty, h, heading, notice, redraw, select, tiles } from "./dom.js";
import { deadLetterCount } from "./events.js";
import * as format from "./format.js";
import { percentile, points, sample } from "./metrics.js";

const OUTCOMES = [["granted", "c2"], ["reserved", "c0"], ["paid", "c4"], ["soldout", "c1"]];
const PERCENTILES = [["median", 0.5, "c2"], ["99%", 0.99, "c1"], ["99.9%", 0.999, "c3"]];
const MOST_LINES = 8;

const known = (values) => values.filter((value) => value !== null);
const sum = (values) => (known(values).length ? known(values).reduce((a, b) => a + b) : null);
const most = (values) => (known(values).length ? Math.max(...known(values)) : null);
const ofNodes = (point, field) => [...(point?.nodes.values() ?? [])].map((node) => node[field]);

/** A line for each node; in a large cluster, one line that `combine` makes of them. */
function byNode(names, field, combinedName, combine) {
  if (names.length > MOST_LINES) {
    return [{ name: combinedName, color: "c0", values: points.map((point) => combine(ofNodes(point, field))) }];
  }
  return names.map((name, index) => ({
    name, color: colorOf(index), values: points.map((point) => point.nodes.get(name)?.[field] ?? null),
  }));
}

function byOutcome() {
  const line = (name, color, isWanted) => ({
    name, color,
    values: points.map((point) => (point.outcomes.size
      ? sum([...point.outcomes].map(([outcome, rate]) => (isWanted(outcome) ? rate : 0))) : null)),
  });
  return [
    ...OUTCOMES.map(([name, color]) => line(name, color, (outcome) => outcome === name)),
    line("other", "grey", (outcome) => !OUTCOMES.some(([name]) => name === outcome)),
  ];
}

function warnings({ scrape, status, cluster }) {
  const found = [];
  const add = (condition, tone, ...text) => condition && found.push(notice(tone, text));
  const link = (view, text) => h("a", { href: `#/${view}` }, text);
  add(cluster?.unserved, "bad", `${format.plural(cluster?.unserved, "shard")} cannot be reached. `, link("cluster", "See the shards"));
  add(cluster?.short, "warn", `Too few copies of ${format.plural(cluster?.short, "shard")}. `, link("cluster", "See the shards"));
  for (const ends of cluster?.brokenLinks ?? []) {
    add(true, "bad", `The link between ${ends.join(" and ")} is broken. Check firewalls, routes and the MTU.`);
  }
  const down = cluster?.nodes.filter((node) => node.state !== "alive") ?? [];
  add(down.length, "warn", `Not alive: ${down.map((node) => `${node.name} (${node.state})`).join(", ")}. `, link("cluster", "See the nodes"));
  for (const [name, node] of points.at(-1).nodes) {
    add(node.isFull, "bad", `The disk of ${name} is full, and it rejects grants. Free some space.`);
    add(node.openBreakers.length, "bad", `After repeated failures, ${name} has paused its calls to: ${node.openBreakers.join(", ")}. `, link("events", "See the delivery"));
    add(node.hasWrongClock, "bad", `The clock of ${name} may be wrong. Run `, code("downpour clock show"), ".");
    add(node.shardsAhead, "bad", `Shards of ${name} are in the future. Run `, code("downpour clock show"), ".");
    add(!node.isReady, "warn", `${name} takes no traffic. Its `, code("/readyz"), " gives the reason.");
  }
  for (const { name, error } of scrape.nodes) add(error, "warn", `The charts leave out ${name}: ${error}.`);
  add(scrape.omitted, "warn", `The charts leave out ${format.plural(scrape.omitted, "node")}. Use Prometheus for a cluster of this size.`);
  add(status.shardsWaiting + status.shardsPossiblyLost, "bad", `Shards of ${status.name} may lack entries. Run `, code("downpour cluster status"), ".");
  add(status.storeError, "bad", `The store fails: ${status.storeError}`);
  add(status.redisError, "warn", `Redis fails: ${status.redisError}`);
  const dead = deadLetterCount(status);
  add(dead, "warn", `${format.plural(dead, "event")} could not be delivered. `, link("events", "See the dead letters"));
  return h("div", null, found);
}

export function overview() {
  let data;
  let command = "";

  function charts() {
    const names = data.cluster?.nodes.map((node) => node.name).sort() ?? [access.node];
    const times = points.map((point) => point.at);
    const chart = (title, tools, options) => card(title, tools, lineChart({ title, times, ...options }));
    const rate = { show: format.short, least: 5 };
    const commands = [...new Set(points.flatMap((point) =>
      [...point.buckets].filter(([, buckets]) => buckets.get(Infinity) > 0).map(([name]) => name)).concat(command))];
    const chooser = select(
      "Command", commands.sort().map((name) => [name, name || "All commands"]), command,
      (name) => { command = name; redraw(); });
    return h("div.grid", null,
      chart("Requests", null, { ...rate, unit: "requests a second", series: byNode(names, "requests", "all nodes", sum) }),
      chart("Latency", chooser, {
        unit: "time to reply", show: format.duration, least: 0.001,
        series: PERCENTILES.map(([name, share, color]) =>
          ({ name, color, values: points.map((point) => percentile(point, command, share)) })),
      }),
      chart("Grabs and orders", null, { ...rate, unit: "outcomes a second", series: byOutcome() }),
      data.status.store
        ? chart("Store lag", null, {
          unit: "age of the oldest unstored entry", show: format.duration, least: 0.1,
          series: byNode(names, "lagSeconds", "slowest node", most),
        })
        : card("Store lag", null, empty("This node has no store", "Set ", code("DOWNPOUR_STORE_URL"), " to keep results in a database.")));
  }

  return {
    async load() {
      const [scrape, status, cluster] = await Promise.all([sample(), get("status"), access.cluster && get("cluster")]);
      data = { scrape, status, cluster };
    },
    draw() {
      const last = points.at(-1);
      const nodes = data.cluster?.nodes ?? [{ state: "alive" }];
      return [
        heading("Overview", data.cluster ? `All nodes of the cluster ${access.cluster}` : `The node ${access.node}`),
        warnings(data),
        tiles(
          ["Nodes alive", `${nodes.filter((node) => node.state === "alive").length} of ${nodes.length}`,
            data.cluster ? format.plural(data.cluster.shards, "shard") : "not in a cluster"],
          ["Requests", format.count(sum(ofNodes(last, "requests"))), "a second"],
          ["Packets granted", format.count(last.outcomes.get("granted")), "a second"],
          ["Latency, 99%", format.duration(percentile(last, "", 0.99)), "of all commands"],
          ["Store lag", format.duration(most(ofNodes(last, "lagSeconds"))), `${format.count(sum(ofNodes(last, "lagEntries")))} entries`],
          ["Connections", format.count(sum(ofNodes(last, "connections"))), `${format.count(sum(ofNodes(last, "viewers")))} WebSockets`]),
        charts(),
      ];
    },
  };
}
