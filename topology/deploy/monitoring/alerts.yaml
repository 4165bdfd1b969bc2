# Alert rules for Prometheus. Each links to the manual's section that says what to do.
# The links expect the manual at http://127.0.0.1:8000/; replace that with your copy's address.
# After a change: promtool test rules *.test.yaml
groups:
  - name: downpour
    rules:
      - alert: DownpourNodeDown
        expr: up{job="downpour"} == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} does not reply to scrapes."
          runbook_url: "http://127.0.0.1:8000/operating/Runbook.html#a-node-is-down"

      - alert: DownpourCriticalProblem
        expr: max by (job, problem, section) (downpour_problem{severity="critical"}) == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "The verdict on {{ $labels.job }} is {{ $labels.problem }}; see downpour cluster status."
          runbook_url: "http://127.0.0.1:8000/operating/Runbook.html#{{ $labels.section }}"

      - alert: DownpourProblem
        expr: max by (job, problem, section) (downpour_problem{severity="warning"}) == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The verdict on {{ $labels.job }} is {{ $labels.problem }}; see downpour cluster status."
          runbook_url: "http://127.0.0.1:8000/operating/Runbook.html#{{ $labels.section }}"

      - alert: DownpourSettingsDiffer
        expr: >-
          max by (job) (count by (job, setting) (count_values by (job, setting) ("value", downpour_setting_checksum))) > 1
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: "Nodes differ in a setting that must be equal; cluster status names it."
          runbook_url: "http://127.0.0.1:8000/operating/Runbook.html#settings-or-credentials-differ"

      - alert: DownpourDiskSlow
        expr: rate(downpour_journal_sync_seconds_sum[2m]) / rate(downpour_journal_sync_seconds_count[2m]) > 0.1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Syncs on {{ $labels.instance }} take over 100 ms."
          runbook_url: "http://127.0.0.1:8000/operating/Runbook.html#replies-are-slow"

      - alert: DownpourRequestsTimeOut
        expr: sum by (job, instance) (increase(downpour_request_timeouts_total[5m])) > 0
        labels: {severity: warning}
        annotations:
          summary: "Requests to {{ $labels.instance }} run out of time."
          runbook_url: "http://127.0.0.1:8000/operating/Runbook.html#replies-are-slow"

      - alert: DownpourStoreLogGrows
        expr: downpour_store_log_held > 0
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} cannot cut the store's log."
          runbook_url: "http://127.0.0.1:8000/reference/Store.html#the-copy-of-the-log"

      - alert: DownpourExportFails
        expr: increase(downpour_ledger_export_failures_total[10m]) > 0
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} cannot export the ledger."
          runbook_url: "http://127.0.0.1:8000/operating/DataLifecycle.html#failures"

      # 50 hours, for daily closings. A node without a store has no lag, and makes no closings.
      - alert: DownpourBooksNotClosed
        expr: >-
          time() - max by (job) (downpour_ledger_closing_timestamp_seconds
          and downpour_store_lag_seconds) > 180000
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "The books of {{ $labels.job }} have no recent closing."
          runbook_url: "http://127.0.0.1:8000/operating/DataLifecycle.html#closings"

      - alert: DownpourJournalFull
        expr: max by (job, instance) (downpour_journal_full) == 1
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} rejects grants because its disk is full."
          runbook_url: "http://127.0.0.1:8000/operating/Runbook.html#a-disk-is-full"

      - alert: DownpourLimitNear
        expr: downpour_limit_used_ratio > 0.8
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has used over 80 % of its limit {{ $labels.limit }}."
          runbook_url: "http://127.0.0.1:8000/reference/Metrics.html#limits-memory-and-disk"

      - alert: DownpourLimitAlmostReached
        expr: downpour_limit_used_ratio > 0.95
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} has used over 95 % of its limit {{ $labels.limit }}."
          runbook_url: "http://127.0.0.1:8000/reference/Metrics.html#limits-memory-and-disk"

      - alert: DownpourMemoryFull
        expr: max_over_time(downpour_memory_full[2m]) == 1
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} rejects new work for lack of memory."
          runbook_url: "http://127.0.0.1:8000/operating/Runbook.html#a-node-is-unfit"

      - alert: DownpourReloadRejected
        expr: downpour_reload_rejected > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has kept an old secret or certificate."
          runbook_url: "http://127.0.0.1:8000/operating/Secrets.html#rejected-files"

      # With one scrape a minute, rate(…[1m]) is empty. A longer range would prolong each burst.
      - alert: DownpourSlowReplies
        expr: |-
          histogram_quantile(0.99, sum by (job, instance, command, le) (
            rate(downpour_command_duration_seconds_bucket{command=~"rain.grab|stock.reserve"}[1m])
            or irate(downpour_command_duration_seconds_bucket{command=~"rain.grab|stock.reserve"}[2m])
          )) > 0.25
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "Over 1 % of {{ $labels.command }} on {{ $labels.instance }} take more than 250 ms."
          runbook_url: "http://127.0.0.1:8000/operating/Runbook.html#replies-are-slow"

      # One burst, such as the start of a rain, shows in these three for a minute, and fires none.
      - alert: DownpourShedding
        expr: |-
          sum by (job, instance) (
            rate(downpour_admission_shed_total{lane!="phones_low"}[1m])
            or irate(downpour_admission_shed_total{lane!="phones_low"}[2m])
          ) > 0
        for: 3m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} is overloaded, and keeps telling clients to come back later."
          runbook_url: "http://127.0.0.1:8000/concepts/Overload.html#when-a-node-is-overloaded"
          description: "Add cores or nodes. If only this node sheds, check its CPU and how the balancer spreads clients."

      - alert: DownpourSheddingChat
        expr: |-
          sum by (job, instance) (
            rate(downpour_admission_shed_by_class_total{class="low"}[1m])
            or irate(downpour_admission_shed_by_class_total{class="low"}[2m])
          ) > 0
        for: 3m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} keeps shedding chat, likes and reads."
          runbook_url: "http://127.0.0.1:8000/concepts/Overload.html#when-a-node-is-overloaded"

      - alert: DownpourLongWait
        expr: max by (job, instance) (downpour_admission_wait_seconds{lane!="phones_low"}) > 0.5
        for: 3m
        labels: {severity: warning}
        annotations:
          summary: "Clients keep waiting over 500 ms for their turn on {{ $labels.instance }}."
          runbook_url: "http://127.0.0.1:8000/concepts/Overload.html#when-a-node-is-overloaded"
          description: "Check that the node has its cores to itself, and add cores or nodes. A higher --max-wait only makes the wait longer."

      - alert: DownpourManyErrors
        expr: |-
          sum by (job, instance) (rate(downpour_request_errors_total[5m]))
          / clamp_min(sum by (job, instance) (rate(downpour_requests_total[5m])), 10) > 0.05
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Over 5 % of the requests on {{ $labels.instance }} get an error."
          runbook_url: "http://127.0.0.1:8000/reference/Errors.html"

      - alert: DownpourConnectionsNearLimit
        expr: |-
          sum by (job, instance) (downpour_connections)
          / on (job, instance) downpour_connections_limit{listener="client"} > 0.9
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} holds over 90 % of the connections that it accepts."
          runbook_url: "http://127.0.0.1:8000/operating/Runbook.html#a-node-is-overloaded"

      - alert: DownpourFailedLogins
        expr: rate(downpour_auth_failures_total[5m]) > 0.1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} keeps getting wrong credentials on its {{ $labels.listener }} listener."
          runbook_url: "http://127.0.0.1:8000/operating/Runbook.html#settings-or-credentials-differ"

      - alert: DownpourStoreBehind
        expr: downpour_store_lag_seconds > 60
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "The store is over a minute behind {{ $labels.instance }}."
          runbook_url: "http://127.0.0.1:8000/operating/Database.html#outages"

      - alert: DownpourBreakerOpen
        expr: downpour_breaker_open == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has paused its calls to {{ $labels.target }}."
          runbook_url: "http://127.0.0.1:8000/operating/Runbook.html#events-are-stuck"

      - alert: DownpourSinkBehind
        expr: max by (job, sink) (downpour_sink_lag_seconds) > 300
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Events for {{ $labels.sink }} have waited for over five minutes."
          runbook_url: "http://127.0.0.1:8000/guides/EventSinks.html#failures"

      - alert: DownpourSinkDeadLetters
        expr: max by (job, sink) (downpour_sink_dead_letters) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Some events for {{ $labels.sink }} have become dead letters."
          runbook_url: "http://127.0.0.1:8000/guides/EventSinks.html#failures"

      - alert: DownpourGroupBehind
        expr: max by (job, group) (downpour_group_lag_seconds) > 300
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "An event of the consumer group {{ $labels.group }} has waited for over five minutes."
          runbook_url: "http://127.0.0.1:8000/guides/ConsumerGroups.html#watching-a-group"

      - alert: DownpourGroupDeadLetters
        expr: max by (job, group) (downpour_group_dead_letters) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Some events of the consumer group {{ $labels.group }} have become dead letters."
          runbook_url: "http://127.0.0.1:8000/operating/Runbook.html#events-are-stuck"

      - alert: DownpourGroupsUnmeasured
        expr: max by (job) (downpour_groups_measured) == 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "No node can read how far the consumer groups are behind."
          runbook_url: "http://127.0.0.1:8000/operating/Runbook.html#events-are-stuck"

      - alert: DownpourRedisDown
        expr: downpour_redis_connected == 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} cannot reach Redis."
          runbook_url: "http://127.0.0.1:8000/operating/Redis.html#outages"

      - alert: DownpourEventStreamFull
        expr: max by (job) (downpour_redis_stream_full) == 1
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "The event stream in Redis is at its limit."
          runbook_url: "http://127.0.0.1:8000/operating/Redis.html#events"

      - alert: DownpourChatNotStored
        expr: increase(downpour_room_chat_unstored_total[10m]) > 0
        labels: {severity: warning}
        annotations:
          summary: "Chat that {{ $labels.instance }} accepted is missing from the history."
          runbook_url: "http://127.0.0.1:8000/operating/Runbook.html#a-disk-is-full"

      - alert: DownpourMoneyStuckInTransit
        expr: max by (job) (downpour_wallet_transit_age_seconds) > 60
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "Money has left some wallets and does not arrive."
          runbook_url: "http://127.0.0.1:8000/reference/Store.html#wallets-in-the-audit"

      # A credit that a loss has dropped or doubled has no age, and the sum shows it only without
      # traffic.
      - alert: DownpourBooksDoNotAddUp
        expr: |-
          max by (job) (
            abs(downpour_wallet_transit_fen) * (changes(downpour_wallet_transit_fen[5m]) == bool 0)
          ) > 0
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "The wallets do not add up to zero."
          runbook_url: "http://127.0.0.1:8000/reference/Store.html#wallets-in-the-audit"

      - alert: DownpourPaymentCasesOpen
        expr: sum by (job) (downpour_payment_cases) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "Money cannot be booked or does not move."
          runbook_url: "http://127.0.0.1:8000/guides/Payments.html#cases"

      - alert: DownpourTradesStuck
        expr: sum by (job) (downpour_trades_stuck) > 0
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "A provider gives no reply about refunds or payouts."
          runbook_url: "http://127.0.0.1:8000/guides/Payments.html#stuck-refunds-and-payouts"

      - alert: DownpourProviderFailing
        expr: sum by (job) (increase(downpour_provider_failures_total[5m])) > 10
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "Calls to a payment provider fail."
          runbook_url: "http://127.0.0.1:8000/operating/Runbook.html#payments-are-stuck"

      - alert: DownpourProviderRejectsAccount
        expr: sum by (job) (downpour_provider_rejected_products) > 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "A provider rejects all payments, refunds or payouts of an account."
          runbook_url: "http://127.0.0.1:8000/guides/Payments.html#rejections"

      - alert: DownpourPaymentNoticesRejected
        expr: sum by (job) (increase(downpour_provider_rejected_notifications_total[5m])) > 10
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "Notifications of a payment provider are rejected."
          runbook_url: "http://127.0.0.1:8000/operating/Runbook.html#payments-are-stuck"

      - alert: DownpourProviderThrottles
        expr: sum by (job) (increase(downpour_provider_throttled_total[10m])) > 0
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "A payment provider has rejected calls as too frequent for an hour."
          runbook_url: "http://127.0.0.1:8000/operating/Runbook.html#payments-are-stuck"

      - alert: DownpourPayoutsSlow
        expr: >-
          max by (job, provider) (downpour_payouts_paused) > 0
          or max by (job, provider) (downpour_payouts_remaining_seconds) > 21600
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "Payouts are paused, or will take more than six hours."
          runbook_url: "http://127.0.0.1:8000/operating/Runbook.html#payments-are-stuck"

      - alert: DownpourTradesBacklog
        expr: sum by (job) (downpour_trades_due) > 1000
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "Pending trades wait for a query of their provider."
          runbook_url: "http://127.0.0.1:8000/operating/Runbook.html#payments-are-stuck"

  - name: downpour-market
    rules:
      - alert: DownpourShopCutOff
        expr: downpour_market_reachable{part=~"database|edge"} == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "A copy of the market does not reach the {{ $labels.part }}."
          runbook_url: "http://127.0.0.1:8000/operating/Runbook.html#the-shop-or-its-streams-fail"

      - alert: DownpourShopJobsFailing
        expr: max by (job, kind) (downpour_market_jobs_failing) > 0
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: "Jobs of the kind {{ $labels.kind }} keep failing."
          runbook_url: "http://127.0.0.1:8000/guides/Shop/Operations.html#monitoring"

      - alert: DownpourShopOrdersWaiting
        expr: max by (job, queue) (downpour_market_orders_waiting_seconds) > 86400
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "An order in the queue {{ $labels.queue }} has waited a day for an operator."
          runbook_url: "http://127.0.0.1:8000/guides/Shop/Orders.html#operators"

      # A busy shop's queue is never empty, so this asks whether anyone works on it.
      - alert: DownpourShopReviewsWaiting
        expr: >
          max by (job, state) (downpour_market_reviews) > 0
          unless max by (job, state) (resets(downpour_market_reviews[10m])) > 0
        for: 1d
        labels: {severity: warning}
        annotations:
          summary: "The queue of {{ $labels.state }} products has not shrunk for a day."
          runbook_url: "http://127.0.0.1:8000/guides/Shop/Review.html"

      - alert: DownpourStreamServerDown
        expr: downpour_market_reachable{part="streams"} == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "A copy of the market does not reach the streaming server."
          runbook_url: "http://127.0.0.1:8000/operating/Runbook.html#the-shop-or-its-streams-fail"

      - alert: DownpourStreamsUnconverted
        expr: max by (job) (downpour_market_streams_unconverted) > 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "Streams arrive but have no WebRTC."
          runbook_url: "http://127.0.0.1:8000/operating/Runbook.html#the-shop-or-its-streams-fail"

      - alert: DownpourStreamsAtLimit
        expr: max by (job) (downpour_market_streams{state="live"}) >= max by (job) (downpour_market_streams_limit)
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The streaming server takes no further stream."
          runbook_url: "http://127.0.0.1:8000/operating/Runbook.html#the-shop-or-its-streams-fail"
