// The verdict's problems in Chinese. {0} is a problem's count, {1} its subjects, and {2} the first of them.

const RECOVER = "执行 `downpour recover`。";
const LATE = "历史记录和事件会延迟或缺失。";
const ELSEWHERE = "连接会转到其他节点。";
const SLOW = "部分请求可能变慢或被拒绝。";
const NETWORK = "检查防火墙、路由和 MTU。";
const RENEW = "执行 `live/install rotate certificates`，或替换 `--cluster-cert` 的文件。";
const AUTHORITY = "执行 `live/install rotate authority`，或替换 CA 及其签发的证书。";
const DATABASE = "在数据库上为证书续期。换了 CA 的话，把新 CA 加进 `ca=` 指定的文件，并执行 `live/install`。";
const ARBITER = "恢复仲裁后，分片会自动恢复。不要停止 {1}。";

/** By kind: the summary, what users notice, the remedy, and whether the English summary has more facts. */
export const PROBLEMS = {
  entries_lost: ["{1} 上有 {0} 个分片可能丢失了已确认的记录", "最近的中奖、订单或转账可能丢失，钱包暂停出账。", RECOVER],
  directory_copied: ["{1} 的数据目录是一份拷贝", "活动已暂停，钱包余额可能是旧的。", RECOVER],
  shards_waiting: ["{1} 上有 {0} 个分片因日志不完整而等待", "这些分片的请求会收到 TRYAGAIN。", `用原来的数据目录重启节点；目录已丢失则${RECOVER}`],
  shards_unserved: ["{0} 个分片无法提供服务", "这些分片的请求会收到 TRYAGAIN。", `启动或重新连通 {1}；磁盘已永久丢失则${RECOVER}`, true],
  shards_full: ["{0} 个分片因 {1} 已满而不接受新请求", "这些分片上新的抢红包和下单会收到 FULL。", "为 {1} 或其备份节点腾出空间。"],
  users_left_out: ["约 {0}% 的用户无法参加 {2}", "活动仍在进行，他们却收到 `lost`（秒杀为 `closed`）。", RECOVER],
  wallets_unrepaired: ["{0} 个分片丢数据后尚未修账", "余额可能有误。", RECOVER],
  certificate_invalid: ["{1} 依赖的证书已过期或被拒绝", "需要这张证书的新连接会失败。", "替换证书文件和私钥，节点会自动重新读取。", true],
  store_unproved: ["{1} 可能连到了别的数据库实例", LATE, "确保所有节点的数据库地址都指向同一台实例，并检查账号和 `max_connections`。", true],
  store_incomplete: ["数据库缺少记录，{0} 个分片无法落库", LATE, RECOVER],
  store_blocked: ["{1} 无法落库", LATE, "按错误信息修复。", true],
  failover_suspended: ["故障切换已暂停，不要停止任何节点", "暂无影响，但节点宕机后不会被接替。", "按错误信息修复仲裁。"],
  clock_wrong: ["时钟有误", "活动、订单保留和定时器可能在错误的时间开始或结束。", "用 `downpour clock show` 比较各节点的时钟。", true],
  revocations_stale: ["{1} 读不到撤销和封禁名单", "新的封禁不生效，送礼或所有令牌可能被拒绝。", "恢复 0 号分片、通往它的链路，或缺席的节点。"],
  node_rejected: ["{1} 的协议版本过旧，被集群拒绝", ELSEWHERE, "用与其他节点相同的版本启动它，且不要加 `--protocol`。"],
  node_down: ["未运行或已失联：{1}", ELSEWHERE, `启动或重新连通 {1}；节点已永久丢失则${RECOVER}`],
  node_unfit: ["{1} 不适合担任主副本", SLOW, "启动其他节点，或检查节点间端口的防火墙和路由。", true],
  link_broken: ["链路中断：{1}", SLOW, NETWORK],
  shards_short: ["{0} 个分片的副本少于要求", "暂无影响，但再出一次故障，这些分片就可能停摆。", "不要停止任何节点；启动宕机的节点，等待副本补齐。"],
  store_down: ["{1} 访问数据库失败", LATE, "恢复数据库或其账号，之后会自动追平。"],
  units_quarantined: ["{0} 份红包或库存已隔离，涉及 {1}", "这些红包或库存无法领取或购买。", RECOVER],
  node_not_ready: ["尚未就绪：{1}", ELSEWHERE, "稍等几秒；仍未恢复则请求该节点管理端口的 `/readyz` 查看原因。"],
  host_differs: ["{1} 所在的主机与已应用的拓扑不符", "使用导出列表的负载均衡会把请求发往错误的机器。", "改好拓扑文件里的主机，执行 `live/install`。"],
  node_unplaced: ["{1} 已在运行，但已应用的拓扑没有给它位置", "没有影响，但这些节点不分担负载。", "把它们写进拓扑文件，执行 `live/install` 或 `downpour topology apply`。"],
  token_rejected: ["{1} 拒绝了令牌，状态未知", "未知。", "正在轮换密钥的话，等 `live/install rotate` 执行完；否则执行 `live/install`，让各节点的密钥一致。"],
  node_unasked: ["{1} 的管理端口没有应答，状态未知", "未知。", "检查该节点、它的证书，以及通往其管理端口的防火墙和路由。"],
  stop_prepared: ["集群正准备停机", "暂无影响，但两分钟内停止的节点不会被接替。", "停止各节点，或执行 `downpour cluster stop --cancel`。"],
  certificate_ending: ["{1} 依赖的证书将在 30 天内到期", "暂无影响，但到期后新连接会失败。", "替换证书文件和私钥，节点会自动重新读取。", true],
};

/** By kind and reason: a remedy that differs from that of the kind. */
export const REASONS = {
  "shards_unserved node_down": "启动或重新连通 {1}。",
  "shards_unserved link_broken": NETWORK,
  "shards_unserved failing_over": "稍等几秒；仍未恢复则检查仲裁和 {1} 的磁盘。",
  "shards_unserved opening": "稍等几秒；仍未恢复则检查仲裁，并执行 `downpour recover --dry-run`。",
  "shards_unserved isolated": "本节点已被孤立。请打开 {1} 的控制台；它们都没运行则启动它们。",
  "shards_unserved hand_over_unknown": ARBITER,
  "shards_unserved awaits_arbiter": ARBITER,
  "shards_unserved no_lease": "看 {1} 是否在等仲裁；否则检查通往它的网络。",
  "shards_unserved disk_failed": "清理或修复 {1} 的磁盘。",
  "shards_short region": "区域 {1} 的节点太少。在那里再启动一个节点，并执行 `downpour topology apply`。",
  "shards_short store": "不要停止任何节点；新副本在等数据库，请恢复数据库或其账号。",
  "certificate_invalid cluster": RENEW,
  "certificate_invalid authority": AUTHORITY,
  "certificate_invalid database": `不要停止任何节点。${DATABASE}`,
  "certificate_ending cluster": RENEW,
  "certificate_ending authority": AUTHORITY,
  "certificate_ending database": DATABASE,
  "store_unproved arbiter": `不要重启任何节点。数据库地址无误则${RECOVER}`,
  "store_blocked route": "其他节点连得上数据库。检查 `max_connections` 和该节点通往数据库的路由。",
  "node_unfit disk_full": "清理或扩容数据盘；有落库延迟就先解决它。",
  "node_unfit disk_stalled": "检查数据盘，或停止该节点。",
  "node_unfit link_broken": NETWORK,
  "node_unfit memory_full": "结束活动、加节点或调大 `--max-memory`；有落库延迟就先解决它。",
  "node_unfit slow": "检查数据盘的 IOPS 和吞吐上限，以及还有谁在用它。",
  "node_unfit unsteady": "检查机器的 CPU 限额、抢占、换页和丢包。",
  "node_unfit sidelined": "它已恢复，最多 160 秒后重新接管分片。",
  "failover_suspended unreachable": "连不上仲裁。请启动数据库或 etcd 的多数成员，并检查网络。",
  "failover_suspended no_reply": "仲裁没有响应。请检查它的负载、磁盘和网络。",
  "failover_suspended no_quorum": "etcd 没有 leader。请启动多数成员。",
  "failover_suspended read_only": "数据库处于只读状态。请恢复写入，或改连可写的实例。",
  "failover_suspended full": "仲裁的空间已满。请为数据库腾出空间，或对 etcd 做压缩、碎片整理并解除告警。",
  "failover_suspended locked": "仲裁被锁住了。请结束持有锁的事务。",
  "failover_suspended denied": "仲裁拒绝访问。请修正账号或权限。",
  "failover_suspended certificate": "仲裁的证书被拒绝。请为它续期，或把新 CA 加进 `ca=` 指定的文件。",
  "failover_suspended other_server": "应答的是另一台服务器。确认原服务器不会再上线后，运行 `downpour cluster arbiter accept`。",
  "failover_suspended switchover": "各节点正在接受数据库的新服务器。如果一直如此，请运行 `downpour cluster status`。",
  "failover_suspended unidentified": "无法识别这台数据库服务器。请换一台，或改用 etcd。",
  "failover_suspended not_durable": "数据库可能丢失已作出的决定。请设置 `innodb_flush_log_at_trx_commit = 1`。",
  "failover_suspended awaits_reports": "还有节点没有上报。请启动它们，或运行 `downpour cluster arbiter accept --without NAME`。",
  "failover_suspended missing": "etcd 是空的。请恢复它的快照，或运行 `downpour cluster arbiter load BACKUP`。",
};
