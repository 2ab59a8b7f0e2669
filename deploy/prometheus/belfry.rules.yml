# SPDX-License-Identifier: Apache-2.0
#
# Alerts for Prometheus. docs/operate/alerts.md says what each means and what to do. They expect that the job of each cluster
# has a name that begins with "belfry", as in ../prometheus.yml.

groups:
  - name: belfry
    rules:
      - alert: BelfryNodeGone
        expr: up{job=~"belfry.*"} == 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} does not answer"
          description: docs/operate/alerts.md#belfrynodegone
      - alert: BelfryNodeNotReady
        expr: belfry_daemon_ready == 0
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} takes no clients"
          description: docs/operate/alerts.md#belfrynodenotready
      - alert: BelfryLinkDown
        expr: belfry_cluster_link_up == 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has no link to {{ $labels.peer }}"
          description: docs/operate/alerts.md#belfrylinkdown
      - alert: BelfryClocksDiffer
        expr: abs(belfry_cluster_clock_ahead_seconds) > 5
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "the clocks of {{ $labels.instance }} and {{ $labels.peer }} differ"
          description: docs/operate/alerts.md#belfryclocksdiffer
      - alert: BelfryLargePacketsLost
        expr: belfry_cluster_small_packets == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "large packets from {{ $labels.instance }} to {{ $labels.peer }} are lost"
          description: docs/operate/alerts.md#belfrylargepacketslost
      - alert: BelfryMessagesLostBetweenNodes
        expr: increase(belfry_cluster_lost_total[10m]) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} lost messages for {{ $labels.peer }}"
          description: docs/operate/alerts.md#belfrymessageslostbetweennodes
      - alert: BelfryCopiesMissing
        expr: belfry_copies_missing > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.node }} does not have all of its topics with copies"
          description: docs/operate/alerts.md#belfrycopiesmissing
      - alert: BelfrySlowSubscribers
        expr: rate(belfry_core_dropped_total[5m]) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} keeps dropping messages of slow subscribers"
          description: docs/operate/alerts.md#belfryslowsubscribers
      - alert: BelfryMemoryHigh
        expr: belfry_core_memory_used_bytes / (belfry_core_memory_limit_bytes > 0) > 0.6
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} comes near limits.memory"
          description: docs/operate/alerts.md#belfrymemoryhigh
      - alert: BelfryMemoryShed
        expr: increase(belfry_core_shed_total[10m]) > 0
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} drops messages to stay within limits.memory"
          description: docs/operate/alerts.md#belfrymemoryshed
      - alert: BelfryReactorBusy
        expr: rate(belfry_core_spills_total[5m]) > 1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} cannot keep up with what is published"
          description: docs/operate/alerts.md#belfryreactorbusy
      - alert: BelfryConnectionsRefused
        expr: increase(belfry_rpc_connections_refused_total[10m]) > 0 or increase(belfry_redis_connections_refused_total[10m]) > 0 or increase(belfry_web_connections_refused_total[10m]) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} refuses connections"
          description: docs/operate/alerts.md#belfryconnectionsrefused
      - alert: BelfryReloadRefused
        expr: increase(belfry_daemon_reloads_refused_total[10m]) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} refused a reload"
          description: docs/operate/alerts.md#belfryreloadrefused
      - alert: BelfryLogLinesLost
        expr: increase(belfry_daemon_log_lines_dropped_total[10m]) > 0
        labels: {severity: warning}
        annotations:
          summary: "the log of {{ $labels.instance }} has holes"
          description: docs/operate/alerts.md#belfryloglineslost
      - alert: BelfryStoreFull
        expr: belfry_store_full == 1
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} has no room for messages"
          description: docs/operate/alerts.md#belfrystorefull
      - alert: BelfryStoreOffline
        expr: belfry_store_offline == 1
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} cannot use its store"
          description: docs/operate/alerts.md#belfrystoreoffline
      - alert: BelfryStoreDamaged
        expr: increase(belfry_store_damaged_reads_total[1h]) > 0
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} has damaged messages on disk"
          description: docs/operate/alerts.md#belfrystoredamaged
      - alert: BelfryDiskFilling
        # 0: nothing is stored there.
        expr: predict_linear(belfry_store_free_bytes[6h], 86400) < 0 and belfry_store_free_bytes > 0
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "the disk of {{ $labels.instance }} will be full within a day"
          description: docs/operate/alerts.md#belfrydiskfilling
      - alert: BelfryDiskSlow
        expr: rate(belfry_store_refused_busy_total{store=~"disk|copies"}[5m]) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "the disk of {{ $labels.instance }} is slower than what is published"
          description: docs/operate/alerts.md#belfrydiskslow
      - alert: BelfryRedisNotHeard
        expr: sum by (job) (belfry_redis_upstream_relays) == 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.job }} does not hear what redis.upstream publishes"
          description: docs/operate/alerts.md#belfryredisnotheard
      - alert: BelfryRedisMessagesLost
        expr: increase(belfry_redis_upstream_messages_refused_total[10m]) > 0 or increase(belfry_redis_upstream_messages_unsent_total[10m]) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} lost messages from or to redis.upstream"
          description: docs/operate/alerts.md#belfryredismessageslost
      - alert: BelfryGroupLags
        expr: belfry_group_lag_seconds > 900
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "group {{ $labels.group }} is more than 15 minutes behind"
          description: docs/operate/alerts.md#belfrygrouplags
      - alert: BelfryGroupDeadLetters
        expr: increase(belfry_group_dead_letters_total[1h]) > 0
        labels: {severity: warning}
        annotations:
          summary: "group {{ $labels.group }} has new dead letters"
          description: docs/operate/alerts.md#belfrygroupdeadletters
      - alert: BelfryGroupLosesMessages
        expr: increase(belfry_group_gaps_total[1h]) > 0
        labels: {severity: critical}
        annotations:
          summary: "group {{ $labels.group }} has lost messages"
          description: docs/operate/alerts.md#belfrygrouplosesmessages
