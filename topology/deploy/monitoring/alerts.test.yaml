# Each test has a healthy node, n1, and a failing one, n2. An alert must fire for n2 alone, and not
# before its time. The nodes have different jobs, so that rules for a whole cluster tell them apart.
rule_files: [alerts.yaml]
evaluation_interval: 15s
tests:
  - name: DownpourNodeDown
    interval: 30s
    input_series:
      - series: 'up{job="downpour",instance="n1"}'
        values: 1x30
      - series: 'up{job="downpour",instance="n2"}'
        values: 0x30
    alert_rule_test:
      - {alertname: DownpourNodeDown, eval_time: 45s, exp_alerts: []}
      - alertname: DownpourNodeDown
        eval_time: 3m
        exp_alerts:
          - exp_labels: {severity: critical, job: downpour, instance: n2}
            exp_annotations: {summary: "n2 does not reply to scrapes.", runbook_url: "http://127.0.0.1:8000/operating/Runbook.html#a-node-is-down"}

  - name: DownpourCriticalProblem
    interval: 30s
    input_series:
      - series: 'downpour_problem{job="other",instance="n1",problem="clock_wrong",severity="critical",section="a-clock-is-wrong"}'
        values: 0x30
      - series: 'downpour_problem{job="downpour",instance="n2",problem="clock_wrong",severity="critical",section="a-clock-is-wrong"}'
        values: 1x30
      - series: 'downpour_problem{job="downpour",instance="n3",problem="clock_wrong",severity="critical",section="a-clock-is-wrong"}'
        values: 1x30
    alert_rule_test:
      - {alertname: DownpourCriticalProblem, eval_time: 45s, exp_alerts: []}
      - alertname: DownpourCriticalProblem
        eval_time: 7m
        exp_alerts:
          - exp_labels: {severity: critical, job: downpour, problem: clock_wrong, section: a-clock-is-wrong}
            exp_annotations: {summary: "The verdict on downpour is clock_wrong; see downpour cluster status.", runbook_url: "http://127.0.0.1:8000/operating/Runbook.html#a-clock-is-wrong"}

  - name: DownpourProblem
    interval: 30s
    input_series:
      - series: 'downpour_problem{job="other",instance="n1",problem="node_down",severity="warning",section="a-node-is-down"}'
        values: 0x30
      - series: 'downpour_problem{job="downpour",instance="n2",problem="node_down",severity="warning",section="a-node-is-down"}'
        values: 1x30
      - series: 'downpour_problem{job="downpour",instance="n3",problem="node_down",severity="warning",section="a-node-is-down"}'
        values: 1x30
    alert_rule_test:
      - {alertname: DownpourProblem, eval_time: 285s, exp_alerts: []}
      - alertname: DownpourProblem
        eval_time: 7m
        exp_alerts:
          - exp_labels: {severity: warning, job: downpour, problem: node_down, section: a-node-is-down}
            exp_annotations: {summary: "The verdict on downpour is node_down; see downpour cluster status.", runbook_url: "http://127.0.0.1:8000/operating/Runbook.html#a-node-is-down"}

  - name: DownpourSettingsDiffer
    interval: 1m
    input_series:
      - series: 'downpour_setting_checksum{job="other",instance="n1",setting="A"}'
        values: 7x40
      - series: 'downpour_setting_checksum{job="other",instance="n2",setting="B"}'
        values: 8x40
      - series: 'downpour_setting_checksum{job="third",instance="n1",setting="A"}'
        values: 7x40
      - series: 'downpour_setting_checksum{job="third",instance="n2",setting="A"}'
        values: 8x40
    alert_rule_test:
      - {alertname: DownpourSettingsDiffer, eval_time: 20m, exp_alerts: []}
      - alertname: DownpourSettingsDiffer
        eval_time: 35m
        exp_alerts:
          - exp_labels: {severity: warning, job: third}
            exp_annotations: {summary: "Nodes differ in a setting that must be equal; cluster status names it.", runbook_url: "http://127.0.0.1:8000/operating/Runbook.html#settings-or-credentials-differ"}

  - name: DownpourDiskSlow
    interval: 30s
    input_series:
      - series: 'downpour_journal_sync_seconds_sum{job="downpour",instance="n1"}'
        values: 0+20x30
      - series: 'downpour_journal_sync_seconds_count{job="downpour",instance="n1"}'
        values: 0+9000x30
      - series: 'downpour_journal_sync_seconds_sum{job="downpour",instance="n2"}'
        values: 0+20x30
      - series: 'downpour_journal_sync_seconds_count{job="downpour",instance="n2"}'
        values: 0+40x30
    alert_rule_test:
      - {alertname: DownpourDiskSlow, eval_time: 4m, exp_alerts: []}
      - alertname: DownpourDiskSlow
        eval_time: 8m
        exp_alerts:
          - exp_labels: {severity: warning, job: downpour, instance: n2}
            exp_annotations: {summary: "Syncs on n2 take over 100 ms.", runbook_url: "http://127.0.0.1:8000/operating/Runbook.html#replies-are-slow"}

  # The reason changes after 30 s, which must not start the minute again.
  - name: DownpourRequestsTimeOut
    interval: 30s
    input_series:
      - series: 'downpour_request_timeouts_total{job="other",instance="n1",listener="client"}'
        values: 7x30
      - series: 'downpour_request_timeouts_total{job="downpour",instance="n2",listener="client"}'
        values: 0x4 28x25
    alert_rule_test:
      - {alertname: DownpourRequestsTimeOut, eval_time: 2m, exp_alerts: []}
      - alertname: DownpourRequestsTimeOut
        eval_time: 4m
        exp_alerts:
          - exp_labels: {severity: warning, job: downpour, instance: n2}
            exp_annotations: {summary: "Requests to n2 run out of time.", runbook_url: "http://127.0.0.1:8000/operating/Runbook.html#replies-are-slow"}

  - name: DownpourStoreLogGrows
    interval: 1m
    input_series:
      - series: 'downpour_store_log_held{job="downpour",instance="n1"}'
        values: 0x70
      - series: 'downpour_store_log_held{job="downpour",instance="n2"}'
        values: 1x70
    alert_rule_test:
      - {alertname: DownpourStoreLogGrows, eval_time: 59m, exp_alerts: []}
      - alertname: DownpourStoreLogGrows
        eval_time: 62m
        exp_alerts:
          - exp_labels: {severity: warning, job: downpour, instance: n2}
            exp_annotations: {summary: "n2 cannot cut the store's log.", runbook_url: "http://127.0.0.1:8000/reference/Store.html#the-copy-of-the-log"}

  - name: DownpourExportFails
    interval: 1m
    input_series:
      - series: 'downpour_ledger_export_failures_total{job="downpour",instance="n1"}'
        values: 0 1x40
      - series: 'downpour_ledger_export_failures_total{job="downpour",instance="n2"}'
        values: 0+1x40
    alert_rule_test:
      - {alertname: DownpourExportFails, eval_time: 29m, exp_alerts: []}
      - alertname: DownpourExportFails
        eval_time: 35m
        exp_alerts:
          - exp_labels: {severity: warning, job: downpour, instance: n2}
            exp_annotations: {summary: "n2 cannot export the ledger.", runbook_url: "http://127.0.0.1:8000/operating/DataLifecycle.html#failures"}

  # The time of a test begins at 0.
  - name: DownpourBooksNotClosed
    interval: 1m
    input_series:
      - series: 'downpour_ledger_closing_timestamp_seconds{job="other",instance="n1"}'
        values: '-170000x70'
      - series: 'downpour_store_lag_seconds{job="other",instance="n1"}'
        values: 0x70
      - series: 'downpour_ledger_closing_timestamp_seconds{job="storeless",instance="n3"}'
        values: '-190000x70'
      - series: 'downpour_ledger_closing_timestamp_seconds{job="downpour",instance="n2"}'
        values: '-190000x70'
      - series: 'downpour_store_lag_seconds{job="downpour",instance="n2"}'
        values: 0x70
    alert_rule_test:
      - {alertname: DownpourBooksNotClosed, eval_time: 59m, exp_alerts: []}
      - alertname: DownpourBooksNotClosed
        eval_time: 65m
        exp_alerts:
          - exp_labels: {severity: warning, job: downpour}
            exp_annotations: {summary: "The books of downpour have no recent closing.", runbook_url: "http://127.0.0.1:8000/operating/DataLifecycle.html#closings"}

  - name: DownpourJournalFull
    interval: 30s
    input_series:
      - series: 'downpour_journal_full{job="other",instance="n1",core="0"}'
        values: 0x30
      - series: 'downpour_journal_full{job="downpour",instance="n2",core="0"}'
        values: 1x30
    alert_rule_test:
      - alertname: DownpourJournalFull
        eval_time: 2m
        exp_alerts:
          - exp_labels: {severity: critical, job: downpour, instance: n2}
            exp_annotations: {summary: "n2 rejects grants because its disk is full.", runbook_url: "http://127.0.0.1:8000/operating/Runbook.html#a-disk-is-full"}

  - name: DownpourLimitNear
    interval: 30s
    input_series:
      - series: 'downpour_limit_used_ratio{job="downpour",instance="n1",limit="disk"}'
        values: 0.79x30
      - series: 'downpour_limit_used_ratio{job="downpour",instance="n2",limit="disk"}'
        values: 0.81x30
    alert_rule_test:
      - alertname: DownpourLimitNear
        eval_time: 6m
        exp_alerts:
          - exp_labels: {severity: warning, job: downpour, instance: n2, limit: disk}
            exp_annotations: {summary: "n2 has used over 80 % of its limit disk.", runbook_url: "http://127.0.0.1:8000/reference/Metrics.html#limits-memory-and-disk"}

  - name: DownpourLimitAlmostReached
    interval: 30s
    input_series:
      - series: 'downpour_limit_used_ratio{job="downpour",instance="n1",limit="certificate"}'
        values: 0.9x30
      - series: 'downpour_limit_used_ratio{job="downpour",instance="n2",limit="certificate"}'
        values: 0.96x30
    alert_rule_test:
      - alertname: DownpourLimitAlmostReached
        eval_time: 6m
        exp_alerts:
          - exp_labels: {severity: critical, job: downpour, instance: n2, limit: certificate}
            exp_annotations: {summary: "n2 has used over 95 % of its limit certificate.", runbook_url: "http://127.0.0.1:8000/reference/Metrics.html#limits-memory-and-disk"}

  - name: DownpourMemoryFull
    interval: 30s
    input_series:
      - series: 'downpour_memory_full{job="downpour",instance="n1"}'
        values: 0x30
      - series: 'downpour_memory_full{job="downpour",instance="n2"}'
        values: 1x30
    alert_rule_test:
      - alertname: DownpourMemoryFull
        eval_time: 6m
        exp_alerts:
          - exp_labels: {severity: critical, job: downpour, instance: n2}
            exp_annotations: {summary: "n2 rejects new work for lack of memory.", runbook_url: "http://127.0.0.1:8000/operating/Runbook.html#a-node-is-unfit"}

  - name: DownpourReloadRejected
    interval: 30s
    input_series:
      - series: 'downpour_reload_rejected{job="downpour",instance="n1"}'
        values: 0x30
      - series: 'downpour_reload_rejected{job="downpour",instance="n2"}'
        values: 2x30
    alert_rule_test:
      - alertname: DownpourReloadRejected
        eval_time: 6m
        exp_alerts:
          - exp_labels: {severity: warning, job: downpour, instance: n2}
            exp_annotations: {summary: "n2 has kept an old secret or certificate.", runbook_url: "http://127.0.0.1:8000/operating/Secrets.html#rejected-files"}

  - name: DownpourSlowReplies
    interval: 30s
    input_series:
      - series: 'downpour_command_duration_seconds_bucket{job="other",instance="n1",command="rain.grab",le="0.25"}'
        values: 0+995x30
      - series: 'downpour_command_duration_seconds_bucket{job="other",instance="n1",command="rain.grab",le="0.5"}'
        values: 0+1000x30
      - series: 'downpour_command_duration_seconds_bucket{job="other",instance="n1",command="rain.grab",le="+Inf"}'
        values: 0+1000x30
      - series: 'downpour_command_duration_seconds_bucket{job="downpour",instance="n2",command="rain.grab",le="0.25"}'
        values: 0+900x30
      - series: 'downpour_command_duration_seconds_bucket{job="downpour",instance="n2",command="rain.grab",le="0.5"}'
        values: 0+1000x30
      - series: 'downpour_command_duration_seconds_bucket{job="downpour",instance="n2",command="rain.grab",le="+Inf"}'
        values: 0+1000x30
    alert_rule_test:
      - {alertname: DownpourSlowReplies, eval_time: 105s, exp_alerts: []}
      - alertname: DownpourSlowReplies
        eval_time: 4m
        exp_alerts:
          - exp_labels: {severity: warning, job: downpour, instance: n2, command: rain.grab}
            exp_annotations: {summary: "Over 1 % of rain.grab on n2 take more than 250 ms.", runbook_url: "http://127.0.0.1:8000/operating/Runbook.html#replies-are-slow"}

  - name: DownpourShedding
    interval: 15s
    input_series:
      # n1 sheds one burst, and then only chat. n2 sheds for 6 minutes, first for one cause and then for another.
      - series: 'downpour_admission_shed_total{job="other",instance="n1",core="0",lane="phones",cause="queue_full"}'
        values: 0 4000 9000x40
      - series: 'downpour_admission_shed_total{job="other",instance="n1",core="0",lane="phones_low",cause="overdue"}'
        values: 0+100x40
      - series: 'downpour_admission_shed_total{job="downpour",instance="n2",core="0",lane="phones",cause="overdue"}'
        values: 0+100x6 600x35
      - series: 'downpour_admission_shed_total{job="downpour",instance="n2",core="1",lane="phones",cause="standing_queue"}'
        values: 0x5 0+100x18 1800x17
    alert_rule_test:
      - {alertname: DownpourShedding, eval_time: 165s, exp_alerts: []}
      - alertname: DownpourShedding
        eval_time: 210s
        exp_alerts:
          - exp_labels: {severity: critical, job: downpour, instance: n2}
            exp_annotations:
              runbook_url: "http://127.0.0.1:8000/concepts/Overload.html#when-a-node-is-overloaded"
              summary: "n2 is overloaded, and keeps telling clients to come back later."
              description: "Add cores or nodes. If only this node sheds, check its CPU and how the balancer spreads clients."
      - {alertname: DownpourShedding, eval_time: 8m, exp_alerts: []}

  - name: DownpourSheddingChat
    interval: 15s
    input_series:
      - series: 'downpour_admission_shed_by_class_total{job="other",instance="n1",core="0",class="low"}'
        values: 0 4000 9000x40
      - series: 'downpour_admission_shed_by_class_total{job="downpour",instance="n2",core="0",class="low"}'
        values: 0+100x40
    alert_rule_test:
      - {alertname: DownpourSheddingChat, eval_time: 165s, exp_alerts: []}
      - alertname: DownpourSheddingChat
        eval_time: 5m
        exp_alerts:
          - exp_labels: {severity: warning, job: downpour, instance: n2}
            exp_annotations:
              runbook_url: "http://127.0.0.1:8000/concepts/Overload.html#when-a-node-is-overloaded"
              summary: "n2 keeps shedding chat, likes and reads."

  - name: DownpourLongWait
    interval: 30s
    input_series:
      # n1 has one burst, and then short waits on two cores, which must not be added up.
      - series: 'downpour_admission_wait_seconds{job="other",instance="n1",core="0",lane="phones"}'
        values: 1.9 1.9 0.3x28
      - series: 'downpour_admission_wait_seconds{job="other",instance="n1",core="1",lane="phones"}'
        values: 0.3x30
      - series: 'downpour_admission_wait_seconds{job="downpour",instance="n2",core="0",lane="handshakes"}'
        values: 1.2x30
    alert_rule_test:
      - {alertname: DownpourLongWait, eval_time: 165s, exp_alerts: []}
      - alertname: DownpourLongWait
        eval_time: 4m
        exp_alerts:
          - exp_labels: {severity: warning, job: downpour, instance: n2}
            exp_annotations:
              runbook_url: "http://127.0.0.1:8000/concepts/Overload.html#when-a-node-is-overloaded"
              summary: "Clients keep waiting over 500 ms for their turn on n2."
              description: "Check that the node has its cores to itself, and add cores or nodes. A higher --max-wait only makes the wait longer."

  - name: DownpourManyErrors
    interval: 30s
    input_series:
      - series: 'downpour_request_errors_total{job="other",instance="n1",core="0"}'
        values: 0+10x30
      - series: 'downpour_requests_total{job="other",instance="n1",core="0"}'
        values: 0+20x30
      - series: 'downpour_request_errors_total{job="downpour",instance="n2",core="0"}'
        values: 0+100x30
      - series: 'downpour_requests_total{job="downpour",instance="n2",core="0"}'
        values: 0+1000x30
    alert_rule_test:
      - {alertname: DownpourManyErrors, eval_time: 285s, exp_alerts: []}
      - alertname: DownpourManyErrors
        eval_time: 7m
        exp_alerts:
          - exp_labels: {severity: warning, job: downpour, instance: n2}
            exp_annotations: {summary: "Over 5 % of the requests on n2 get an error.", runbook_url: "http://127.0.0.1:8000/reference/Errors.html"}

  - name: DownpourConnectionsNearLimit
    interval: 30s
    input_series:
      - series: 'downpour_connections{job="other",instance="n1",core="0"}'
        values: 400x30
      - series: 'downpour_connections{job="other",instance="n1",core="1"}'
        values: 400x30
      - series: 'downpour_connections_limit{job="other",instance="n1",listener="client"}'
        values: 1000x30
      - series: 'downpour_connections_limit{job="other",instance="n1",listener="admin"}'
        values: 256x30
      - series: 'downpour_connections{job="downpour",instance="n2",core="0"}'
        values: 460x30
      - series: 'downpour_connections{job="downpour",instance="n2",core="1"}'
        values: 460x30
      - series: 'downpour_connections_limit{job="downpour",instance="n2",listener="client"}'
        values: 1000x30
      - series: 'downpour_connections_limit{job="downpour",instance="n2",listener="admin"}'
        values: 256x30
    alert_rule_test:
      - {alertname: DownpourConnectionsNearLimit, eval_time: 285s, exp_alerts: []}
      - alertname: DownpourConnectionsNearLimit
        eval_time: 7m
        exp_alerts:
          - exp_labels: {severity: warning, job: downpour, instance: n2}
            exp_annotations: {summary: "n2 holds over 90 % of the connections that it accepts.", runbook_url: "http://127.0.0.1:8000/operating/Runbook.html#a-node-is-overloaded"}

  - name: DownpourFailedLogins
    interval: 30s
    input_series:
      - series: 'downpour_auth_failures_total{job="other",instance="n1",listener="resp"}'
        values: 7x30
      - series: 'downpour_auth_failures_total{job="downpour",instance="n2",listener="resp"}'
        values: 0+10x30
    alert_rule_test:
      - {alertname: DownpourFailedLogins, eval_time: 585s, exp_alerts: []}
      - alertname: DownpourFailedLogins
        eval_time: 12m
        exp_alerts:
          - exp_labels: {severity: warning, job: downpour, instance: n2, listener: resp}
            exp_annotations: {summary: "n2 keeps getting wrong credentials on its resp listener.", runbook_url: "http://127.0.0.1:8000/operating/Runbook.html#settings-or-credentials-differ"}

  - name: DownpourStoreBehind
    interval: 30s
    input_series:
      - series: 'downpour_store_lag_seconds{job="other",instance="n1"}'
        values: 0.5x30
      - series: 'downpour_store_lag_seconds{job="downpour",instance="n2"}'
        values: 90x30
    alert_rule_test:
      - {alertname: DownpourStoreBehind, eval_time: 105s, exp_alerts: []}
      - alertname: DownpourStoreBehind
        eval_time: 4m
        exp_alerts:
          - exp_labels: {severity: warning, job: downpour, instance: n2}
            exp_annotations: {summary: "The store is over a minute behind n2.", runbook_url: "http://127.0.0.1:8000/operating/Database.html#outages"}

  - name: DownpourBreakerOpen
    interval: 30s
    input_series:
      - series: 'downpour_breaker_open{job="other",instance="n1",target="store"}'
        values: 0x30
      - series: 'downpour_breaker_open{job="downpour",instance="n2",target="store"}'
        values: 1x30
    alert_rule_test:
      - {alertname: DownpourBreakerOpen, eval_time: 285s, exp_alerts: []}
      - alertname: DownpourBreakerOpen
        eval_time: 7m
        exp_alerts:
          - exp_labels: {severity: warning, job: downpour, instance: n2, target: store}
            exp_annotations: {summary: "n2 has paused its calls to store.", runbook_url: "http://127.0.0.1:8000/operating/Runbook.html#events-are-stuck"}

  - name: DownpourGroupBehind
    interval: 30s
    input_series:
      - series: 'downpour_group_lag_seconds{job="other",instance="n1",group="shipping"}'
        values: 2x30
      - series: 'downpour_group_lag_seconds{job="downpour",instance="n2",group="shipping"}'
        values: 400x30
    alert_rule_test:
      - {alertname: DownpourGroupBehind, eval_time: 285s, exp_alerts: []}
      - alertname: DownpourGroupBehind
        eval_time: 7m
        exp_alerts:
          - exp_labels: {severity: warning, job: downpour, group: shipping}
            exp_annotations: {summary: "An event of the consumer group shipping has waited for over five minutes.", runbook_url: "http://127.0.0.1:8000/guides/ConsumerGroups.html#watching-a-group"}

  - name: DownpourGroupDeadLetters
    interval: 30s
    input_series:
      - series: 'downpour_group_dead_letters{job="other",instance="n1",group="shipping"}'
        values: 0x30
      - series: 'downpour_group_dead_letters{job="downpour",instance="n2",group="shipping"}'
        values: 1x30
    alert_rule_test:
      - {alertname: DownpourGroupDeadLetters, eval_time: 285s, exp_alerts: []}
      - alertname: DownpourGroupDeadLetters
        eval_time: 7m
        exp_alerts:
          - exp_labels: {severity: warning, job: downpour, group: shipping}
            exp_annotations: {summary: "Some events of the consumer group shipping have become dead letters.", runbook_url: "http://127.0.0.1:8000/operating/Runbook.html#events-are-stuck"}

  - name: DownpourGroupsUnmeasured
    interval: 30s
    input_series:
      - series: 'downpour_groups_measured{job="other",instance="n1"}'
        values: 1x30
      - series: 'downpour_groups_measured{job="downpour",instance="n2"}'
        values: 0x30
    alert_rule_test:
      - {alertname: DownpourGroupsUnmeasured, eval_time: 285s, exp_alerts: []}
      - alertname: DownpourGroupsUnmeasured
        eval_time: 7m
        exp_alerts:
          - exp_labels: {severity: warning, job: downpour}
            exp_annotations: {summary: "No node can read how far the consumer groups are behind.", runbook_url: "http://127.0.0.1:8000/operating/Runbook.html#events-are-stuck"}

  - name: DownpourSinkBehind
    interval: 30s
    input_series:
      - series: 'downpour_sink_lag_seconds{job="other",instance="n1",sink="kafka"}'
        values: 2x30
      - series: 'downpour_sink_lag_seconds{job="downpour",instance="n2",sink="kafka"}'
        values: 400x30
    alert_rule_test:
      - {alertname: DownpourSinkBehind, eval_time: 285s, exp_alerts: []}
      - alertname: DownpourSinkBehind
        eval_time: 7m
        exp_alerts:
          - exp_labels: {severity: warning, job: downpour, sink: kafka}
            exp_annotations: {summary: "Events for kafka have waited for over five minutes.", runbook_url: "http://127.0.0.1:8000/guides/EventSinks.html#failures"}

  - name: DownpourSinkDeadLetters
    interval: 30s
    input_series:
      - series: 'downpour_sink_dead_letters{job="other",instance="n1",sink="kafka"}'
        values: 0x30
      - series: 'downpour_sink_dead_letters{job="downpour",instance="n2",sink="kafka"}'
        values: 1x30
    alert_rule_test:
      - {alertname: DownpourSinkDeadLetters, eval_time: 285s, exp_alerts: []}
      - alertname: DownpourSinkDeadLetters
        eval_time: 7m
        exp_alerts:
          - exp_labels: {severity: warning, job: downpour, sink: kafka}
            exp_annotations: {summary: "Some events for kafka have become dead letters.", runbook_url: "http://127.0.0.1:8000/guides/EventSinks.html#failures"}

  - name: DownpourRedisDown
    interval: 30s
    input_series:
      - series: 'downpour_redis_connected{job="other",instance="n1"}'
        values: 1x30
      - series: 'downpour_redis_connected{job="downpour",instance="n2"}'
        values: 0x30
    alert_rule_test:
      - {alertname: DownpourRedisDown, eval_time: 105s, exp_alerts: []}
      - alertname: DownpourRedisDown
        eval_time: 4m
        exp_alerts:
          - exp_labels: {severity: warning, job: downpour, instance: n2}
            exp_annotations: {summary: "n2 cannot reach Redis.", runbook_url: "http://127.0.0.1:8000/operating/Redis.html#outages"}

  - name: DownpourEventStreamFull
    interval: 30s
    input_series:
      - series: 'downpour_redis_stream_full{job="other",instance="n1"}'
        values: 0x30
      - series: 'downpour_redis_stream_full{job="downpour",instance="n2"}'
        values: 1x30
    alert_rule_test:
      - {alertname: DownpourEventStreamFull, eval_time: 105s, exp_alerts: []}
      - alertname: DownpourEventStreamFull
        eval_time: 4m
        exp_alerts:
          - exp_labels: {severity: critical, job: downpour}
            exp_annotations: {summary: "The event stream in Redis is at its limit.", runbook_url: "http://127.0.0.1:8000/operating/Redis.html#events"}

  - name: DownpourChatNotStored
    interval: 30s
    input_series:
      - series: 'downpour_room_chat_unstored_total{job="other",instance="n1"}'
        values: 7x30
      - series: 'downpour_room_chat_unstored_total{job="downpour",instance="n2"}'
        values: 0+1x30
    alert_rule_test:
      - alertname: DownpourChatNotStored
        eval_time: 2m
        exp_alerts:
          - exp_labels: {severity: warning, job: downpour, instance: n2}
            exp_annotations: {summary: "Chat that n2 accepted is missing from the history.", runbook_url: "http://127.0.0.1:8000/operating/Runbook.html#a-disk-is-full"}

  - name: DownpourMoneyStuckInTransit
    interval: 30s
    input_series:
      # Transfers flow in both clusters. In one of them a credit waits from the first minute on.
      - series: 'downpour_wallet_transit_fen{job="other",instance="n1"}'
        values: 100+7x30
      - series: 'downpour_wallet_transit_age_seconds{job="other",instance="n1"}'
        values: 0.2 0 0.4 8 0 0.1x25
      - series: 'downpour_wallet_transit_fen{job="downpour",instance="n2"}'
        values: 100+7x30
      - series: 'downpour_wallet_transit_age_seconds{job="downpour",instance="n2"}'
        values: 0.2 0.1 0+30x10 0.2x17
    alert_rule_test:
      - {alertname: DownpourMoneyStuckInTransit, eval_time: 3m, exp_alerts: []}
      - alertname: DownpourMoneyStuckInTransit
        eval_time: 5m
        exp_alerts:
          - exp_labels: {severity: critical, job: downpour}
            exp_annotations: {summary: "Money has left some wallets and does not arrive.", runbook_url: "http://127.0.0.1:8000/reference/Store.html#wallets-in-the-audit"}
      - {alertname: DownpourMoneyStuckInTransit, eval_time: 8m, exp_alerts: []}

  - name: DownpourBooksDoNotAddUp
    interval: 30s
    input_series:
      - series: 'downpour_wallet_transit_fen{job="other",instance="n1"}'
        values: 100+7x30
      - series: 'downpour_wallet_transit_fen{job="downpour",instance="n2"}'
        values: 100x30
    alert_rule_test:
      - {alertname: DownpourBooksDoNotAddUp, eval_time: 285s, exp_alerts: []}
      - alertname: DownpourBooksDoNotAddUp
        eval_time: 7m
        exp_alerts:
          - exp_labels: {severity: critical, job: downpour}
            exp_annotations: {summary: "The wallets do not add up to zero.", runbook_url: "http://127.0.0.1:8000/reference/Store.html#wallets-in-the-audit"}

  - name: DownpourPaymentCasesOpen
    interval: 30s
    input_series:
      - series: 'downpour_payment_cases{job="other",instance="n1"}'
        values: 0+0x60
      - series: 'downpour_payment_cases{job="downpour",instance="n2"}'
        values: 0 1x59
    alert_rule_test:
      - {alertname: DownpourPaymentCasesOpen, eval_time: 15m, exp_alerts: []}
      - alertname: DownpourPaymentCasesOpen
        eval_time: 17m
        exp_alerts:
          - exp_labels: {severity: warning, job: downpour}
            exp_annotations: {summary: "Money cannot be booked or does not move.", runbook_url: "http://127.0.0.1:8000/guides/Payments.html#cases"}

  - name: DownpourTradesStuck
    interval: 30s
    input_series:
      - series: 'downpour_trades_stuck{job="other",instance="n1"}'
        values: 0+0x60
      - series: 'downpour_trades_stuck{job="downpour",instance="n2"}'
        values: 0 2x59
    alert_rule_test:
      - {alertname: DownpourTradesStuck, eval_time: 5m, exp_alerts: []}
      - alertname: DownpourTradesStuck
        eval_time: 7m
        exp_alerts:
          - exp_labels: {severity: critical, job: downpour}
            exp_annotations: {summary: "A provider gives no reply about refunds or payouts.", runbook_url: "http://127.0.0.1:8000/guides/Payments.html#stuck-refunds-and-payouts"}

  - name: DownpourProviderFailing
    interval: 30s
    input_series:
      - series: 'downpour_provider_failures_total{job="other",instance="n1"}'
        values: 0+0x60
      - series: 'downpour_provider_failures_total{job="downpour",instance="n2"}'
        values: 0+5x60
    alert_rule_test:
      - {alertname: DownpourProviderFailing, eval_time: 5m, exp_alerts: []}
      - alertname: DownpourProviderFailing
        eval_time: 12m
        exp_alerts:
          - exp_labels: {severity: critical, job: downpour}
            exp_annotations: {summary: "Calls to a payment provider fail.", runbook_url: "http://127.0.0.1:8000/operating/Runbook.html#payments-are-stuck"}

  - name: DownpourProviderRejectsAccount
    interval: 30s
    input_series:
      - series: 'downpour_provider_rejected_products{job="other",instance="n1"}'
        values: 0+0x60
      - series: 'downpour_provider_rejected_products{job="downpour",instance="n2"}'
        values: 0 1x59
    alert_rule_test:
      - {alertname: DownpourProviderRejectsAccount, eval_time: 2m, exp_alerts: []}
      - alertname: DownpourProviderRejectsAccount
        eval_time: 4m
        exp_alerts:
          - exp_labels: {severity: critical, job: downpour}
            exp_annotations:
              runbook_url: "http://127.0.0.1:8000/guides/Payments.html#rejections"
              summary: "A provider rejects all payments, refunds or payouts of an account."

  - name: DownpourPaymentNoticesRejected
    interval: 30s
    input_series:
      - series: 'downpour_provider_rejected_notifications_total{job="other",instance="n1"}'
        values: 0+0x60
      - series: 'downpour_provider_rejected_notifications_total{job="downpour",instance="n2"}'
        values: 0+5x60
    alert_rule_test:
      - {alertname: DownpourPaymentNoticesRejected, eval_time: 10m, exp_alerts: []}
      - alertname: DownpourPaymentNoticesRejected
        eval_time: 17m
        exp_alerts:
          - exp_labels: {severity: warning, job: downpour}
            exp_annotations: {summary: "Notifications of a payment provider are rejected.", runbook_url: "http://127.0.0.1:8000/operating/Runbook.html#payments-are-stuck"}

  - name: DownpourProviderThrottles
    interval: 1m
    input_series:
      - series: 'downpour_provider_throttled_total{job="other",instance="n1"}'
        values: 0 50x70
      - series: 'downpour_provider_throttled_total{job="downpour",instance="n2"}'
        values: 0+1x70
    alert_rule_test:
      - {alertname: DownpourProviderThrottles, eval_time: 55m, exp_alerts: []}
      - alertname: DownpourProviderThrottles
        eval_time: 65m
        exp_alerts:
          - exp_labels: {severity: warning, job: downpour}
            exp_annotations: {summary: "A payment provider has rejected calls as too frequent for an hour.", runbook_url: "http://127.0.0.1:8000/operating/Runbook.html#payments-are-stuck"}

  - name: DownpourPayoutsSlow
    interval: 30s
    input_series:
      - series: 'downpour_payouts_remaining_seconds{job="other",instance="n1",provider="wx"}'
        values: 9000+0x60
      - series: 'downpour_payouts_remaining_seconds{job="downpour",instance="n1",provider="ali"}'
        values: 0 90000x59
      - series: 'downpour_payouts_paused{job="downpour",instance="n2",provider="wx"}'
        values: 0 1x59
    alert_rule_test:
      - {alertname: DownpourPayoutsSlow, eval_time: 10m, exp_alerts: []}
      - alertname: DownpourPayoutsSlow
        eval_time: 12m
        exp_alerts:
          - exp_labels: {severity: warning, job: downpour, provider: ali}
            exp_annotations: {summary: "Payouts are paused, or will take more than six hours.", runbook_url: "http://127.0.0.1:8000/operating/Runbook.html#payments-are-stuck"}
          - exp_labels: {severity: warning, job: downpour, provider: wx}
            exp_annotations: {summary: "Payouts are paused, or will take more than six hours.", runbook_url: "http://127.0.0.1:8000/operating/Runbook.html#payments-are-stuck"}

  - name: DownpourTradesBacklog
    interval: 30s
    input_series:
      - series: 'downpour_trades_due{job="other",instance="n1"}'
        values: 0+0x60
      - series: 'downpour_trades_due{job="downpour",instance="n2"}'
        values: 0 5000x59
    alert_rule_test:
      - {alertname: DownpourTradesBacklog, eval_time: 10m, exp_alerts: []}
      - alertname: DownpourTradesBacklog
        eval_time: 12m
        exp_alerts:
          - exp_labels: {severity: warning, job: downpour}
            exp_annotations: {summary: "Pending trades wait for a query of their provider.", runbook_url: "http://127.0.0.1:8000/operating/Runbook.html#payments-are-stuck"}

  - name: DownpourShopCutOff
    interval: 30s
    input_series:
      - series: 'downpour_market_reachable{job="market",instance="m1",part="database"}'
        values: 1 0 1+0x10
      - series: 'downpour_market_reachable{job="market",instance="m1",part="edge"}'
        values: 1+0x3 0+0x10
    alert_rule_test:
      - {alertname: DownpourShopCutOff, eval_time: 2m, exp_alerts: []}
      - alertname: DownpourShopCutOff
        eval_time: 4m
        exp_alerts:
          - exp_labels: {severity: critical, job: market, instance: m1, part: edge}
            exp_annotations: {summary: "A copy of the market does not reach the edge.", runbook_url: "http://127.0.0.1:8000/operating/Runbook.html#the-shop-or-its-streams-fail"}

  - name: DownpourShopJobsFailing
    interval: 1m
    input_series:
      - series: 'downpour_market_jobs_failing{job="market",instance="m1",kind="mail"}'
        values: 1+0x10 0+0x30
      - series: 'downpour_market_jobs_failing{job="market",instance="m1",kind="order"}'
        values: 2+0x40
    alert_rule_test:
      - {alertname: DownpourShopJobsFailing, eval_time: 25m, exp_alerts: []}
      - alertname: DownpourShopJobsFailing
        eval_time: 35m
        exp_alerts:
          - exp_labels: {severity: warning, job: market, kind: order}
            exp_annotations: {summary: "Jobs of the kind order keep failing.", runbook_url: "http://127.0.0.1:8000/guides/Shop/Operations.html#monitoring"}

  - name: DownpourShopOrdersWaiting
    interval: 1m
    input_series:
      - series: 'downpour_market_orders_waiting_seconds{job="market",instance="m1",queue="held"}'
        values: 0+0x30
      - series: 'downpour_market_orders_waiting_seconds{job="market",instance="m1",queue="dispute"}'
        values: 85800+60x30
    alert_rule_test:
      - {alertname: DownpourShopOrdersWaiting, eval_time: 10m, exp_alerts: []}
      - alertname: DownpourShopOrdersWaiting
        eval_time: 17m
        exp_alerts:
          - exp_labels: {severity: warning, job: market, queue: dispute}
            exp_annotations: {summary: "An order in the queue dispute has waited a day for an operator.", runbook_url: "http://127.0.0.1:8000/guides/Shop/Orders.html#operators"}

  - name: DownpourStreamServerDown
    interval: 30s
    input_series:
      - series: 'downpour_market_reachable{job="market",instance="m1",part="streams"}'
        values: 1 0x20
      - series: 'downpour_market_reachable{job="market",instance="m2",part="streams"}'
        values: 1x21
    alert_rule_test:
      - {alertname: DownpourStreamServerDown, eval_time: 1m, exp_alerts: []}
      - alertname: DownpourStreamServerDown
        eval_time: 8m
        exp_alerts:
          - exp_labels: {severity: critical, job: market, instance: m1, part: streams}
            exp_annotations: {summary: "A copy of the market does not reach the streaming server.", runbook_url: "http://127.0.0.1:8000/operating/Runbook.html#the-shop-or-its-streams-fail"}

  - name: DownpourStreamsUnconverted
    interval: 30s
    input_series:
      - series: 'downpour_market_streams_unconverted{job="market",instance="m1"}'
        values: 0 1x20
    alert_rule_test:
      - {alertname: DownpourStreamsUnconverted, eval_time: 2m, exp_alerts: []}
      - alertname: DownpourStreamsUnconverted
        eval_time: 8m
        exp_alerts:
          - exp_labels: {severity: warning, job: market}
            exp_annotations: {summary: "Streams arrive but have no WebRTC.", runbook_url: "http://127.0.0.1:8000/operating/Runbook.html#the-shop-or-its-streams-fail"}

  - name: DownpourStreamsAtLimit
    interval: 30s
    input_series:
      - series: 'downpour_market_streams{job="market",instance="m1",state="live"}'
        values: 7 8x20
      - series: 'downpour_market_streams_limit{job="market",instance="m1"}'
        values: 8x21
    alert_rule_test:
      - {alertname: DownpourStreamsAtLimit, eval_time: 5m, exp_alerts: []}
      - alertname: DownpourStreamsAtLimit
        eval_time: 8m
        exp_alerts:
          - exp_labels: {severity: warning, job: market}
            exp_annotations: {summary: "The streaming server takes no further stream.", runbook_url: "http://127.0.0.1:8000/operating/Runbook.html#the-shop-or-its-streams-fail"}
