/// A rule that a deployment should have, but that changes what an earlier release did for a
/// legitimate call. Nodes, the shop, status, the console and the manual all read this table.
public enum StrictRule: Int, CaseIterable, Sendable {
    case debtors, staffLimits, recordedRefunds, rejectedPayouts, roomPrivacy, callbackStatus
    case selfPayments, staleRevocations, cleanChat, cronWeekdays, seededDraws, orderPrices
    case redirections, poolRegions, groupLayouts, lateRounds, refundDebts, payoutHolds
    case claimKeys, loadConsent
    case boundApprovals, failingPayouts, showPauses, checkedPoolFiles, billTiming
    case unprovenFailures
    case openRedPackets, viewerBytes, slowNodes, switchovers, unfundedPayouts, spacedRefunds
    case ownSource, closedPools, pastOpenings, unwrittenEvents, directCommands
    case endedReservations, outageGrace, closingWithdrawals, usedPools, silentMembers

    case verifiedEmail, verifiedShows, strictAccounts, reviewGoods, strictOrders, unpaidOrders
    case operatorLimits, strictListings, couponCap, offerConsent, oneShare, orderSteps
    case giftShares, directErasures

    public enum Part: String, CaseIterable, Sendable {
        case node, shop
    }

    public struct Entry: Sendable {
        public let part: Part
        /// The first level that has the rule.
        public let level: StrictLevel
        /// The switch that overrides the level: a node's flag, or the end of a shop's variable.
        public let setting: String?
        /// What the level gives a node's `setting` that takes a number or `off`; nil for a switch.
        public let number: Int?
        /// The rule as the manual states it, in Markdown.
        public let text: String
        /// What can happen while the rule is off.
        public let risk: String
        /// The risk of a node's rule, for the console.
        public let chinese: String

        init(
            _ part: Part, _ level: StrictLevel, setting: String? = nil, number: Int? = nil,
            _ text: String, risk: String, chinese: String = ""
        ) {
            precondition(part == .shop || !chinese.isEmpty)
            (self.part, self.level, self.setting, self.number) = (part, level, setting, number)
            (self.text, self.risk, self.chinese) = (text, risk, chinese)
        }
    }

    /// The name in a node's status.
    public var name: String { "\(self)" }

    public static func all(in part: Part) -> [Self] { allCases.filter { $0.entry.part == part } }

    public var entry: Entry {
        switch self {
        case .debtors:
            Entry(
                .node, .first,
                "A wallet with a [debt](../guides/Finance.md#debts) spends nothing.",
                risk: "a wallet with a debt can go on spending",
                chinese: "有欠款的钱包仍可继续消费")
        case .staffLimits:
            Entry(
                .node, .first,
                """
                Staff have [daily limits](../operating/Roles.md#daily-limits), and change only [their own \
                campaigns](../operating/Roles.md#campaign-managers).
                """,
                risk: "one member of staff can move any amount alone",
                chinese: "一名员工就能动用任意金额")
        case .recordedRefunds:
            Entry(
                .node, .first,
                """
                `ORDER.REFUND` cannot [merely record](Commands.md#orders) a refund of the \
                cashier's money, or of a priced order.
                """,
                risk: "ORDER.REFUND can record a refund that the payer does not get",
                chinese: "ORDER.REFUND 可能只记了退款，付款人却收不到钱")
        case .rejectedPayouts:
            Entry(
                .node, .first,
                """
                A [payout](../guides/Payments.md) that its wallet cannot make is kept as `failed`, so its \
                request id can never pay later.
                """,
                risk: "a rejected payout can pay when it is repeated",
                chinese: "被拒的提现重试后仍可能出款")
        case .roomPrivacy:
            Entry(
                .node, .first,
                """
                Only the host and moderators list a room's members, and the \
                [deletions](../guides/ChatReview.md#deletions) of rejected chat are merged.
                """,
                risk: "any viewer can list a room's members",
                chinese: "任何观众都能查看直播间成员名单")
        case .callbackStatus:
            Entry(
                .node, .first, setting: "strict-payments",
                "A signed [callback](../guides/Wallets.md) with an unknown status is ignored.",
                risk: "a callback with an unknown status is credited",
                chinese: "状态不明的回调也会入账")
        case .selfPayments:
            Entry(
                .node, .first, setting: "strict-wallets",
                "An order cannot be paid into its buyer's own wallet.",
                risk: "an order can pay its own buyer",
                chinese: "订单款项可以付给买家自己")
        case .staleRevocations:
            Entry(
                .node, .first, setting: "strict-revocations",
                """
                Viewers spend nothing while their node cannot read the [revocations](../guides/Access.md).
                """,
                risk: "a revoked token can spend in an isolated region",
                chinese: "地域断连时，已吊销的令牌仍能消费")
        case .cleanChat:
            Entry(
                .node, .first, setting: "strict-rooms",
                """
                Blank messages are rejected, and the others are \
                [cleaned](../guides/Community.md#moderation).
                """,
                risk: "chat can be blank or hold control characters",
                chinese: "弹幕可以是空白或带控制字符")
        case .cronWeekdays:
            Entry(
                .node, .first, setting: "strict-cron",
                """
                A new [timer](../guides/Coordination.md) must name a weekday that schedulers number \
                differently.
                """,
                risk: "a timer with a numbered weekday can fire on the wrong day",
                chinese: "用数字表示星期的定时器可能在错误的日子触发")
        case .seededDraws:
            Entry(
                .node, .second,
                "A [draw](../guides/Draws.md) takes no `SEED`.",
                risk: "the creator of a draw can choose its seed",
                chinese: "抽奖的创建者可以自选随机种子")
        case .orderPrices:
            Entry(
                .node, .second,
                """
                `ORDER.PAY … WALLET` is rejected for a [priced order](../guides/Refunds.md#priced-orders). \
                This costs each such payment one more read of a shard.
                """,
                risk: "a priced order can be charged its SKU's price instead",
                chinese: "已定价的订单可能按商品原价扣款")
        case .redirections:
            Entry(
                .node, .second,
                """
                Staff with a limit need an [approval](../operating/Roles.md#daily-limits) to change who gets \
                money.
                """,
                risk: "one person can change who gets money",
                chinese: "一个人就能更改收款方")
        case .poolRegions:
            Entry(
                .node, .third,
                """
                A new pool either [requires a region](../concepts/Regions.md#large-pools) in each request, or \
                ignores regions.
                """,
                risk: "a user can win twice, with and without a region",
                chinese: "同一用户带地域和不带地域各抢一次，可能中两次")
        case .groupLayouts:
            Entry(
                .node, .third,
                "A new group takes the cluster's [layout](../concepts/LocalGrabs.md#layouts).",
                risk: "one node can have to decide a whole rain in a group",
                chinese: "活动组内的整场红包雨可能压在一个节点上")
        case .lateRounds:
            Entry(
                .node, .third,
                """
                A draw's [last round](../guides/Draws.md) begins again at its first entry if it had none.
                """,
                risk: "a script can take all of a round that had no entries",
                chinese: "无人报名的一轮可能被脚本全部抢走")
        case .refundDebts:
            Entry(
                .node, .third,
                """
                A [refund](../guides/Refunds.md) that the provider rejects stays `pending` until it is \
                paid or waived.
                """,
                risk: "a refund that is still owed is reported as failed",
                chinese: "仍欠买家的退款会显示为失败")
        case .payoutHolds:
            Entry(
                .node, .third,
                """
                A [payout](../guides/Payments.md) leaves in the wallet what open cases may take back.
                """,
                risk: "a seller can withdraw money that a buyer is owed",
                chinese: "卖家可以提走应退给买家的钱")
        case .endedReservations:
            Entry(
                .node, .fourth,
                """
                The [retry of a reservation](../guides/FlashSale.md#reserve) whose order is cancelled \
                or expired gets `ended`.
                """,
                risk: "a retried reservation looks live although its order has ended",
                chinese: "订单已取消或过期，重试下单却仍显示抢购成功")
        case .outageGrace:
            Entry(
                .node, .fifth,
                """
                Orders that fall due during an [outage](../guides/FlashSale.md#an-outage-during-a-sale) \
                expire 30 seconds after it.
                """,
                risk: "buyers who paid on time during an outage can be refunded",
                chinese: "故障期间按时付款的买家可能被退款")
        case .closingWithdrawals:
            Entry(
                .node, .fifth,
                """
                A [closing sale](../guides/FlashSale.md#close-and-reconcile) without a draw takes \
                `STOCK.WITHDRAW`, and goes on with its pending withdrawals.
                """,
                risk: "one unpaid order locks all unsold units of a closing sale",
                chinese: "一笔未付款订单就会锁住已关闭秒杀的全部剩余库存")
        case .usedPools:
            Entry(
                .node, .fifth,
                """
                `CREATE` with another `REQUEST` id gets `-EXISTS` once the rain or SKU has given anything.
                """,
                risk: "a new rain or sale that reuses an id replies OK, and continues the old one",
                chinese: "新活动沿用旧编号会返回成功，实际仍是旧活动")
        case .boundApprovals:
            Entry(
                .node, .fifth,
                """
                An [approval binds a rain's terms](../operating/Roles.md#an-approval-binds-the-terms), \
                and named prizes count. Only the managers of a rain's wallet retitle, attach or \
                detach it.
                """,
                risk: "one manager can change an approved rain so that one user takes it all",
                chinese: "一名运营就能修改已审批的红包雨，让一个人全部领走")
        case .failingPayouts:
            Entry(
                .node, .fifth,
                """
                Payouts [stop](../guides/Payouts.md#when-one-payout-after-another-fails) after those \
                of ten payees in a row have failed, unless `unfunded_payouts` is `"fail"`.
                """,
                risk: "a restricted merchant account fails every payout, without a case",
                chinese: "商户号被限制时，提现会全部失败，且不产生待办事项")
        case .unprovenFailures:
            Entry(
                .node, .fifth,
                """
                Two named people must resolve a [stuck refund or \
                payout](../guides/Payments.md#stuck-refunds-and-payouts) as failed, if the provider \
                does not reply about it.
                """,
                risk: "one person can return a stuck payout's money although it was paid",
                chinese: "一个人就能退回卡住的提现，即使这笔钱已经付出")
        case .showPauses:
            Entry(
                .node, .fifth,
                """
                Campaigns that join a [paused show](../operating/Roles.md#pausing-a-show) wait too. \
                A manager resumes only what a manager's pause has stopped.
                """,
                risk: "a campaign can open during its show's pause, and an evening can shift twice",
                chinese: "整场暂停期间新加的活动仍会开始，整晚的时间也可能被顺延两次")
        case .checkedPoolFiles:
            Entry(
                .node, .fifth,
                "`pool apply` rejects a new pool whose opening time is over a minute past.",
                risk: "a mistyped date in a pool file opens a campaign at once",
                chinese: "活动文件里的日期填错，活动会立即开始")
        case .billTiming:
            Entry(
                .node, .fifth,
                """
                With this level in its own environment, `reconcile` exits with 0 if a bill \
                [differs only by time](../guides/Finance.md#closing-a-day).
                """,
                risk: "reconcile fails on payouts that were unconfirmed at midnight",
                chinese: "零点时尚未确认的提现会让对账命令报错")
        case .silentMembers:
            Entry(
                .node, .fifth,
                "`downpour cluster status` exits with 1 if it cannot ask a running node.",
                risk: "cluster status can exit with 0 although a node writes no rows",
                chinese: "即使有节点写不进数据库，cluster status 仍可能以 0 退出")
        case .claimKeys:
            Entry(
                .node, .third,
                "The key of a `rain.claimed` event in [Kafka](../guides/EventSinks.md#kafka) is its user.",
                risk: "all wins of a rain go to one Kafka partition",
                chinese: "一场红包雨的中奖事件全部进入同一个 Kafka 分区")
        case .loadConsent:
            Entry(
                .node, .third,
                """
                `downpour load` needs `--feed-consumers` on a cluster with consumer groups, sinks \
                or Redis.
                """,
                risk: "a load test's orders can reach real consumers",
                chinese: "压测订单可能流入真实的下游服务")
        case .openRedPackets:
            Entry(
                .node, .fourth, setting: "open-red-packets", number: 100,
                "A user has at most 100 red packets that are not sold out, on one event loop.",
                risk: "one user's red packets can fill an event loop's table of pools",
                chinese: "一个用户发的红包就能占满事件循环的活动表")
        case .viewerBytes:
            Entry(
                .node, .fourth, setting: "room-viewer-bytes", number: 2_800,
                """
                A room sends each viewer at most [2,800 bytes a \
                second](../concepts/Overload.md#a-rooms-budget-of-bytes). Chat is sampled to fit.
                """,
                risk: "a busy room can fill the network and its viewers' links",
                chinese: "热门直播间可能占满机房和观众手机的带宽")
        case .slowNodes:
            Entry(
                .node, .fourth, setting: "sideline-slow-nodes",
                """
                A [slow or unsteady](../operating/Cluster.md#a-node-is-slow-or-unsteady) node \
                hands its shards to the others.
                """,
                risk: "one slow disk can delay the users of all its node's shards",
                chinese: "一块慢盘就会拖慢该节点所有分片上的用户")
        case .switchovers:
            Entry(
                .node, .fourth, setting: "accept-switchover",
                """
                The nodes accept the database's new server after a \
                [switchover](../operating/Database.md#switchovers).
                """,
                risk: "after a switchover of the database, failover waits for an operator",
                chinese: "数据库主备切换后，须人工确认才能恢复故障转移")
        case .unfundedPayouts:
            Entry(
                .node, .fourth,
                """
                Payouts [wait](../guides/Payouts.md#when-the-money-or-the-quota-runs-out) while the \
                merchant's account is empty, has used up its quota, or is rejected. An account's \
                `unfunded_payouts` overrides this.
                """,
                risk: "an empty merchant's account fails every payout, unless it is set to wait",
                chinese: "商户号余额不足时，未设置等待的提现会全部失败")
        case .spacedRefunds:
            Entry(
                .node, .fourth,
                """
                The refunds of one payment are [spaced](../guides/Payments.md#rejections) as its \
                provider asks, so the later ones stay `pending` for a while.
                """,
                risk: "a node spaces the refunds of one payment only after one was rejected",
                chinese: "同一笔支付的多笔退款，要等渠道拒绝过一次才会间隔发起")
        case .ownSource:
            Entry(
                .node, .fourth,
                """
                The events of a node or cluster that is founded at this level have its id in their \
                [`source`](Store.md#keys-for-deduplication). Those of others never change.
                """,
                risk: "a new installation's events can pass for those of an earlier one",
                chinese: "新装集群的事件可能被误认为旧集群的重复事件")
        case .closedPools:
            Entry(
                .node, .fourth,
                """
                `CREATE` of a rain or SKU that is closed gets `-EXISTS`, unless it has the `REQUEST` \
                id of its creation.
                """,
                risk: "creating a closed pool again replies OK, and opens nothing",
                chinese: "重复创建已结束的活动会返回成功，但活动不会开启")
        case .directCommands:
            Entry(
                .node, .fourth,
                """
                A command that has this level in its own environment calls nodes without a \
                [proxy](CommandLine.md#proxies).
                """,
                risk: "a command can send the admin token to the proxy in http_proxy",
                chinese: "命令行可能把管理令牌发给 http_proxy 指定的代理")
        case .pastOpenings:
            Entry(
                .node, .fourth,
                """
                Staff cannot give a rain or a sale an opening time that is over a minute past, even \
                with an approval.
                """,
                risk: "a mistyped time or a late approval can open a campaign at once",
                chinese: "开始时间填错或审批晚了，活动会立即开始")
        case .unwrittenEvents:
            Entry(
                .node, .fourth,
                """
                A consumer group or sink cannot name an event that needs `--extra-events` on a \
                node without it.
                """,
                risk: "a consumer can wait for events that no node writes",
                chinese: "消费组可能订阅了节点并不产生的事件")
        case .verifiedEmail:
            Entry(
                .shop, .first, setting: "VERIFIED_EMAIL",
                """
                Only a [verified account](../guides/Shop/Accounts.md#verified-accounts) can buy, sell and \
                withdraw.
                """,
                risk: "accounts can buy and sell with an address that is not theirs")
        case .verifiedShows:
            Entry(
                .shop, .first, setting: "VERIFIED_SHOWS",
                "Only a verified account can win in a show's rains and sales.",
                risk: "one person's made-up accounts can take a show's rains and sales")
        case .strictAccounts:
            Entry(
                .shop, .first, setting: "STRICT_ACCOUNTS",
                """
                A seller cannot take a removed role back. Names with a banned word, or like \
                官方客服, are rejected. Operators cannot use their role to complete or cancel their \
                own orders.
                """,
                risk: "a seller can take a removed role back, and a name can pass for the shop's")
        case .reviewGoods:
            Entry(
                .shop, .first, setting: "REVIEW_GOODS",
                "Buyers see products and their edits only after a [review](../guides/Shop/Review.md).",
                risk: "goods can be sold before an operator has seen them")
        case .strictOrders:
            Entry(
                .shop, .first, setting: "STRICT_ORDERS",
                """
                [Made-up tracking numbers](../guides/Shop/Orders.md#orders-that-do-not-complete) are \
                rejected, and a buyer cannot confirm a banned seller's order.
                """,
                risk: "any text passes for a tracking number, and buyers can pay a banned seller")
        case .unpaidOrders:
            Entry(
                .shop, .first,
                """
                An account can leave only five [orders unpaid](../guides/Shop/Orders.md#limits) in a day. \
                `UNPAID_PER_DAY` sets another number.
                """,
                risk: "one account can hold stock with any number of unpaid orders")
        case .operatorLimits:
            Entry(
                .shop, .first, setting: "OPERATOR_LIMITS",
                """
                A second operator must [approve large \
                amounts](../guides/Shop/Operations.md#operators-limits).
                """,
                risk: "one operator can refund any amount, and appoint others")
        case .strictListings:
            Entry(
                .shop, .first, setting: "STRICT_LISTINGS",
                "[Cars are checked](../guides/Shop/Listings.md#review) against your lists and prices.",
                risk: "sellers set their own valuations, and operators review their own cars")
        case .couponCap:
            Entry(
                .shop, .first, setting: "COUPON_CAP",
                """
                A [coupon](../guides/Shop/Promotions.md#coupons) is worth at most the order's commission.
                """,
                risk: "a seller and a buyer can turn coupons into cash")
        case .offerConsent:
            Entry(
                .shop, .first, setting: "OFFER_CONSENT",
                """
                A [weekly offer](../guides/Shop/Promotions.md#weekly-offers) needs the seller's consent.
                """,
                risk: "an offer can lower a price without the seller's consent")
        case .oneShare:
            Entry(
                .shop, .second, setting: "ONE_SHARE",
                """
                With `VERIFIED_SHOWS`: a mailbox, number or WeChat account admits only [one \
                account](../guides/Shop/Accounts.md#verified-accounts) to shows.
                """,
                risk: "one mailbox, number or WeChat user can win in a show with several accounts")
        case .orderSteps:
            Entry(
                .shop, .second, setting: "ORDER_STEPS",
                """
                The API allows only the [steps](../guides/Shop/Orders.md) that the pages offer, and an \
                upload ships to a changed address only after an export.
                """,
                risk: "an app can let a buyer confirm goods that are not shipped")
        case .directErasures:
            Entry(
                .shop, .fourth,
                "The shop calls `EDGE_ADMIN_URL` without a [proxy](CommandLine.md#proxies).",
                risk: "the shop can send the edge's token to the proxy in http_proxy")
        case .giftShares:
            Entry(
                .shop, .third, setting: "GIFT_SHARES",
                """
                With `OPERATOR_LIMITS`: a second operator must \
                [approve](../guides/Shop/Operations.md#operators-limits) a larger share of gifts for \
                hosts.
                """,
                risk: "one operator can give hosts the whole price of a gift")
        }
    }
}
