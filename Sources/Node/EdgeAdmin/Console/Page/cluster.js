// Nodes, the shard map, and the progress of a topology change.

import { access, get, getIfAny, post } from "./api.js";
import { colorOf } from "./chart.js";
import { badge, bar, card, code, h, heading, note, notice, swatch, table, tiles } from "./dom.js";
import * as format from "./format.js";
import { action } from "./forms.js";
import { shardMap } from "./shards.js";

const NODE_TONES = { alive: "good", suspect: "warn", dead: "bad" };
const TOPOLOGY_TONES = { settled: "good", moving: "warn", paused: "idle" };

function isMisplaced({ nodes, wanted }) {
  return nodes[0] !== wanted[0] || nodes.length !== wanted.length || wanted.some((name) => !nodes.includes(name));
}

function topologyCard(topology) {
  if (!topology) return card("Topology", null, note("Shards move only in a cluster with ", code("arbiter: store"), "."));
  const total = topology.shards.length;
  const change = (verb) => () => post(`topology/${verb}`);
  const isSettled = topology.state === "settled";
  const tools = [
    badge(topology.state, TOPOLOGY_TONES[topology.state]),
    topology.paused && action("Resume moves", { run: change("resume"), done: "Moves are resumed." }),
    !topology.paused && !isSettled && action("Pause moves", { run: change("pause"), done: "Moves are paused." }),
    !isSettled && action("Abort", {
      run: change("abort"), done: "The change is aborted.",
      question: "Abort the topology change?", confirmation: "Abort the change",
      consequence: "The placement from before the last change becomes the target again. Shards that have moved will move back.",
    }),
  ];
  const rate = topology.bytesPerSecond ? `, at most ${format.short(topology.bytesPerSecond)}B a second` : "";
  return card("Topology", tools,
    h("p.progress", null, h("b", null, `${format.count(topology.settled)} of ${format.count(total)} shards`), " are where they should be"),
    bar([{ color: isSettled ? "c2" : "c0", count: topology.settled }], total),
    topology.frozen && notice("bad", "So many nodes are failing that no shard starts to move. Bring them back first."),
    isSettled
      ? note(`Version ${topology.version}. To add, drain or remove nodes, run `, code("downpour topology apply FILE"), " and follow the moves here.")
      : note(`Version ${topology.version}. Up to ${format.plural(topology.shardsAtOnce, "shard")} at once${rate}.`));
}

function nodeTable(nodes, colors, topology) {
  const target = (name) => topology.shards.filter((shard) => shard.wanted.includes(name)).length;
  return table([
    ["Node", (node) => [swatch(colors.get(node.name)), h("b", null, node.name), node.name === access.node && h("small.wide", null, " this node")], ".tight"],
    ["State", (node) => (node.state === "alive" && !node.linked
      ? badge("not linked", "warn") : badge(node.state, NODE_TONES[node.state] ?? "idle"))],
    ["Region", (node) => node.region, ".wide"],
    ["Zone", (node) => node.zone, ".wide"],
    ["Admin address", (node) => node.admin, ".wide"],
    ["Protocol", (node) => format.count(node.protocol), ".number.wide"],
    ["Primaries", (node) => format.count(node.shards), ".number"],
    ["Copies", (node) => format.count(node.copies)
      + (topology && target(node.name) !== node.copies ? ` → ${format.count(target(node.name))}` : ""), ".number"],
  ], nodes);
}

export function cluster() {
  let members, shards, topology;
  return {
    async load() {
      let held;
      [members, held, topology] = await Promise.all([
        access.cluster && get("cluster"), get("shards"), access.cluster && getIfAny("topology"),
      ]);
      shards = held.shards.map(({ nodes }, number) => {
        const row = topology?.shards[number];
        return { nodes, wanted: row?.wanted, isMoving: row && topology.state !== "settled" && isMisplaced(row) };
      });
    },
    draw() {
      const names = members?.nodes.map((node) => node.name).sort() ?? [access.node];
      const colors = new Map(names.map((name, index) => [name, colorOf(index)]));
      const map = card("Shard map", null, shardMap(shards, colors, members?.replicas ?? 1));
      if (!members) {
        return [heading("Cluster", [`${access.node} runs alone. `, code("downpour init"), " writes the files for a cluster."]), map];
      }
      return [
        heading("Cluster", `${members.cluster}, as ${access.node} sees it`),
        tiles(
          ["Nodes alive", `${members.nodes.filter((node) => node.state === "alive").length} of ${names.length}`, `cluster protocol ${members.protocol}`],
          ["Shards", format.count(members.shards), members.replicas === 1 ? "1 copy each" : `${members.replicas} copies each`],
          ["Too few copies", format.count(members.short), "shards"],
          ["Not served", format.count(members.unserved), "shards"]),
        card("Nodes", null, nodeTable(members.nodes, colors, topology)), map, topologyCard(topology),
      ];
    },
  };
}
