// Whether the arbiter could decide a failover now, for the overview.

import { code, notice, rich } from "./dom.js";
import * as format from "./format.js";
import { t } from "./language.js";

const ADVICE = {
  unreachable: () => rich("The arbiter cannot be reached. Start the database or a majority of etcd, and check the network."),
  no_reply: () => rich("The arbiter does not reply. Check its load, its disk and the network."),
  no_quorum: () => rich("etcd has no leader. Start a majority of its members."),
  read_only: () => rich("The database is read-only. Make it writable, or use the writable server."),
  full: () => rich("The arbiter is full. Free space on the database, or compact and defragment etcd and disarm its alarm."),
  locked: () => rich("The arbiter is locked. End the transaction that holds the lock."),
  denied: () => rich("The arbiter denies access. Correct the account or its rights."),
  other_server: () => rich("Another server replies. Make sure that the previous one will not return, then run `downpour cluster arbiter accept`."),
  switchover: () => rich("The nodes are accepting the database's new server. If this lasts, run `downpour cluster status`."),
  unidentified: () => rich("The database server cannot be identified. Use another server, or etcd."),
  not_durable: () => rich("The database could lose decisions. Set `innodb_flush_log_at_trx_commit = 1`."),
  awaits_reports: () => rich("Some nodes have not reported. Start them, or run `downpour cluster arbiter accept --without NAME`."),
  missing: () => rich("etcd is empty. Restore its snapshot, or run `downpour cluster arbiter load BACKUP`."),
};

/** `failover` is that of `/v1/cluster`, and null without an arbiter. `nodes` have the latest metrics. */
export function failoverWarnings(failover, nodes) {
  if (failover?.state === "suspended") {
    return [notice("bad", t("Failover is suspended: stop no node."), " ", ADVICE[failover.reason]?.(), " ", code(failover.lastError))];
  }
  const others = [...nodes].filter(([, node]) => node.isFailoverSuspended).map(([name]) => name);
  return others.length ? [notice("bad", rich("The arbiter fails for {0}. Run `downpour cluster status`.", others.join(", ")))] : [];
}

export function failoverTile(failover) {
  if (!failover) return null;
  const state = { works: t("works"), suspended: t("suspended") }[failover.state] ?? t("not probed yet");
  return [t("Failover"), state, failover.probeAgeMs !== null && t("proved {0} ago", format.duration(failover.probeAgeMs / 1000))];
}
