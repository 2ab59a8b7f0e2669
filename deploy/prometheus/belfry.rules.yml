# SPDX-License-Identifier: Apache-2.0
#
# Prometheus alerting rules. docs/operate/alerts.md explains each alert and how to fix it. The rules expect one scrape
# job per cluster, with a name that starts with "belfry", as in ../prometheus.yml.
#
# increase() does not see the first value of a series, and a series can begin above zero: after a restart, or when a
# consumer group moves to another node. So each rule on a counter also fires if the counter is above zero and was not
# in the hour before.

groups:
  - name: belfry
    rules:
      - alert: BelfryNodeGone
        expr: up{job=~"belfry.*"} == 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} is unreachable"
          description: docs/operate/alerts.md#belfrynodegone
      - alert: BelfryClusterGone
        # When a target leaves service discovery, its `up` ends instead of becoming 0.
        expr: group by (job) (last_over_time(up{job=~"belfry.*"}[1d])) unless group by (job) (up{job=~"belfry.*"})
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.job }} has no nodes left to scrape"
          description: docs/operate/alerts.md#belfryclustergone
      - alert: BelfryNodeNotReady
        expr: belfry_daemon_ready == 0
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} is not accepting clients"
          description: docs/operate/alerts.md#belfrynodenotready
      - alert: BelfryCertificateExpiring
        expr: belfry_tls_certificate_expiring == 1 and belfry_tls_certificate_left_seconds > 0
        labels: {severity: warning}
        annotations:
          summary: "The certificate in {{ $labels.setting }} of {{ $labels.instance }} expires soon"
          description: docs/operate/alerts.md#belfrycertificateexpiring
      - alert: BelfryCertificateExpired
        expr: belfry_tls_certificate_left_seconds <= 0
        labels: {severity: critical}
        annotations:
          summary: "The certificate in {{ $labels.setting }} of {{ $labels.instance }} has expired"
          description: docs/operate/alerts.md#belfrycertificateexpired
      - alert: BelfryLinkDown
        expr: belfry_cluster_link_up == 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has no link to {{ $labels.peer }}"
          description: docs/operate/alerts.md#belfrylinkdown
      - alert: BelfryRegionCutOff
        expr: belfry_region_nodes_up == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} has no link to any node in region {{ $labels.far_region }}"
          description: docs/operate/alerts.md#belfryregioncutoff
      - alert: BelfrySettingsUnknown
        expr: belfry_cluster_settings_known == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} reports UNKNOWN for live messages, because it lacks the topic settings"
          description: docs/operate/alerts.md#belfrysettingsunknown
      - alert: BelfryClocksDiffer
        expr: abs(belfry_cluster_clock_ahead_seconds) > 5
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "The clocks of {{ $labels.instance }} and {{ $labels.peer }} differ by more than 5 s"
          description: docs/operate/alerts.md#belfryclocksdiffer
      - alert: BelfryLargePacketsLost
        expr: belfry_cluster_small_packets == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Large packets from {{ $labels.instance }} to {{ $labels.peer }} are being dropped"
          description: docs/operate/alerts.md#belfrylargepacketslost
      - alert: BelfryMessagesLostBetweenNodes
        expr: >-
          increase(belfry_cluster_lost_total[10m]) > 0
          or (max_over_time(belfry_cluster_lost_total[10m]) > 0
            unless max_over_time(belfry_cluster_lost_total[1h] offset 10m) > 0)
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} lost messages bound for {{ $labels.peer }}"
          description: docs/operate/alerts.md#belfrymessageslostbetweennodes
      - alert: BelfryCopiesMissing
        expr: belfry_copies_missing > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.node }} is down or behind: its shards are under-replicated"
          description: docs/operate/alerts.md#belfrycopiesmissing
      - alert: BelfrySlowSubscribers
        expr: rate(belfry_core_dropped_total[5m]) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} is dropping messages for slow subscribers"
          description: docs/operate/alerts.md#belfryslowsubscribers
      - alert: BelfrySlowHandlers
        expr: rate(belfry_core_client_dropped_total[15m]) > 0
        labels: {severity: warning}
        annotations:
          summary: "Clients of {{ $labels.instance }} are dropping messages because their handlers are too slow"
          description: docs/operate/alerts.md#belfryslowhandlers
      - alert: BelfryMemoryHigh
        expr: belfry_core_memory_used_bytes / (belfry_core_memory_limit_bytes > 0) > 0.6
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} is using more than 60% of limits.memory"
          description: docs/operate/alerts.md#belfrymemoryhigh
      - alert: BelfryMemoryShed
        expr: >-
          increase(belfry_core_shed_total[10m]) > 0
          or (max_over_time(belfry_core_shed_total[10m]) > 0
            unless max_over_time(belfry_core_shed_total[1h] offset 10m) > 0)
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} is dropping messages to stay within limits.memory"
          description: docs/operate/alerts.md#belfrymemoryshed
      - alert: BelfryReactorBusy
        expr: rate(belfry_core_spills_total[5m]) > 1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} cannot keep up with the publish rate"
          description: docs/operate/alerts.md#belfryreactorbusy
      - alert: BelfryConnectionsRefused
        expr: >-
          increase(belfry_rpc_connections_refused_total[10m]) > 0
          or (max_over_time(belfry_rpc_connections_refused_total[10m]) > 0
            unless max_over_time(belfry_rpc_connections_refused_total[1h] offset 10m) > 0)
          or increase(belfry_redis_connections_refused_total[10m]) > 0
          or (max_over_time(belfry_redis_connections_refused_total[10m]) > 0
            unless max_over_time(belfry_redis_connections_refused_total[1h] offset 10m) > 0)
          or increase(belfry_web_connections_refused_total[10m]) > 0
          or (max_over_time(belfry_web_connections_refused_total[10m]) > 0
            unless max_over_time(belfry_web_connections_refused_total[1h] offset 10m) > 0)
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} is rejecting connections"
          description: docs/operate/alerts.md#belfryconnectionsrefused
      - alert: BelfryReloadRefused
        expr: >-
          increase(belfry_daemon_reloads_refused_total[10m]) > 0
          or (max_over_time(belfry_daemon_reloads_refused_total[10m]) > 0
            unless max_over_time(belfry_daemon_reloads_refused_total[1h] offset 10m) > 0)
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} failed to reload its configuration"
          description: docs/operate/alerts.md#belfryreloadrefused
      - alert: BelfryLogLinesLost
        expr: >-
          increase(belfry_daemon_log_lines_dropped_total[10m]) > 0
          or (max_over_time(belfry_daemon_log_lines_dropped_total[10m]) > 0
            unless max_over_time(belfry_daemon_log_lines_dropped_total[1h] offset 10m) > 0)
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} dropped log lines"
          description: docs/operate/alerts.md#belfryloglineslost
      - alert: BelfryStoreFull
        expr: belfry_store_full == 1
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} is out of disk space for persistent topics"
          description: docs/operate/alerts.md#belfrystorefull
      - alert: BelfryStoreOffline
        expr: belfry_store_offline == 1
        labels: {severity: critical}
        annotations:
          summary: "The store of {{ $labels.instance }} is offline"
          description: docs/operate/alerts.md#belfrystoreoffline
      - alert: BelfryStoreDamaged
        expr: >-
          increase(belfry_store_damaged_reads_total[1h]) > 0
          or (max_over_time(belfry_store_damaged_reads_total[1h]) > 0
            unless max_over_time(belfry_store_damaged_reads_total[1h] offset 1h) > 0)
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} has corrupt messages on disk"
          description: docs/operate/alerts.md#belfrystoredamaged
      - alert: BelfryDiskFilling
        # The metric is 0 on a node that stores nothing.
        expr: predict_linear(belfry_store_free_bytes[6h], 86400) < 0 and belfry_store_free_bytes > 0
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "The disk of {{ $labels.instance }} will be full within a day"
          description: docs/operate/alerts.md#belfrydiskfilling
      - alert: BelfryDiskSlow
        expr: rate(belfry_store_refused_busy_total{store=~"disk|copies"}[5m]) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The disk of {{ $labels.instance }} cannot keep up with the publish rate"
          description: docs/operate/alerts.md#belfrydiskslow
      - alert: BelfryRedisNotHeard
        expr: sum by (job) (belfry_redis_upstream_relays) == 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.job }} is not relaying messages from redis.upstream"
          description: docs/operate/alerts.md#belfryredisnotheard
      - alert: BelfryRedisMessagesLost
        expr: >-
          increase(belfry_redis_upstream_messages_refused_total[10m]) > 0
          or (max_over_time(belfry_redis_upstream_messages_refused_total[10m]) > 0
            unless max_over_time(belfry_redis_upstream_messages_refused_total[1h] offset 10m) > 0)
          or increase(belfry_redis_upstream_messages_unsent_total[10m]) > 0
          or (max_over_time(belfry_redis_upstream_messages_unsent_total[10m]) > 0
            unless max_over_time(belfry_redis_upstream_messages_unsent_total[1h] offset 10m) > 0)
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} lost messages from or to redis.upstream"
          description: docs/operate/alerts.md#belfryredismessageslost
      - alert: BelfryGroupLags
        expr: belfry_group_lag_seconds > 900
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Consumer group {{ $labels.group }} is more than 15 minutes behind"
          description: docs/operate/alerts.md#belfrygrouplags
      # A group's series come and go with the group, so one can reappear above zero on a node that was up all the time.
      # A node that stops takes its counters along, but the number of waiting dead letters is stored.
      - alert: BelfryGroupDeadLetters
        expr: >-
          increase(belfry_group_dead_letters_total[1h]) > 0
          or (max_over_time(belfry_group_dead_letters_total[1h]) > 0
            unless max_over_time(belfry_group_dead_letters_total[1h] offset 1h) > 0)
          or max_over_time((belfry_group_dead_letters_total > 0 unless belfry_group_dead_letters_total offset 2m
            and on (job, instance) up offset 2m == 1)[1h:1m])
          or on (job, group) belfry_group_dead_letters_waiting > on (job, group) group_left ()
            min by (job, group) (min_over_time(belfry_group_dead_letters_waiting[1h]))
          or on (job, group) (belfry_group_dead_letters_waiting > 0
            unless on (job, group) max_over_time(belfry_group_dead_letters_waiting[1h] offset 1h) > 0)
        labels: {severity: warning}
        annotations:
          summary: "Consumer group {{ $labels.group }} has new dead letters"
          description: docs/operate/alerts.md#belfrygroupdeadletters
      # The time of the last loss also changes when the count of gaps does not.
      - alert: BelfryGroupLosesMessages
        expr: >-
          (max_over_time(belfry_group_last_loss_timestamp_seconds[1h]) > 0
            unless max_over_time(belfry_group_last_loss_timestamp_seconds[1h])
              == max_over_time(belfry_group_last_loss_timestamp_seconds[1h] offset 1h))
          or increase(belfry_group_gaps_total[1h]) > 0
          or (max_over_time(belfry_group_gaps_total[1h]) > 0
            unless max_over_time(belfry_group_gaps_total[1h] offset 1h) > 0)
          or max_over_time((belfry_group_gaps_total > 0 unless belfry_group_gaps_total offset 2m
            and on (job, instance) up offset 2m == 1)[1h:1m])
        labels: {severity: critical}
        annotations:
          summary: "Consumer group {{ $labels.group }} has lost messages"
          description: docs/operate/alerts.md#belfrygrouplosesmessages
