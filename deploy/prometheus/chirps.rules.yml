# What each alert means and what to do: docs/operations/troubleshooting.md, "Alerts".
groups:
  - name: chirps
    rules:
      # Targets of the job "chirps", and all other targets that were nodes within the last hour: pods discovered by annotations have another job.
      # Dead members have their own alert.
      - alert: ChirpsNodeDown
        expr: |
          up{job="chirps"} == 0 unless on (job, instance) last_over_time(chirps_node_info[1h])
          or
          (last_over_time(chirps_node_info[1h]) and on (job, instance) up == 0)
            unless on (cluster, node) label_replace(chirps_member_dead * on (job, instance) group_left (cluster) chirps_node_info, "node", "$1", "member", "(.*)")
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} does not answer a scrape"
      - alert: ChirpsNodeNotReady
        expr: chirps_node_ready == 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} is not ready; /readyz says why"
      # Replaceable nodes stay ready without the voters. A mesh needs them if a node uses them, or if it has had some within a day.
      - alert: ChirpsNoMajority
        expr: |
          max by (cluster) (chirps_consensus_voting * on (job, instance) group_left (cluster) chirps_node_info) == 0
          and (
            max by (cluster) (chirps_consensus_used * on (job, instance) group_left (cluster) chirps_node_info) == 1
            or max_over_time(max by (cluster) (chirps_consensus_voting * on (job, instance) group_left (cluster) chirps_node_info)[1d:1m]) == 1
          )
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "The voters of {{ $labels.cluster }} are missing or have no majority; chirps leases says what to do"
      # One alert for each member that a majority of the nodes reports as dead. A single node that is cut off reports all others as dead, and is outvoted.
      - alert: ChirpsMemberDead
        expr: |
          sum by (cluster, member) (chirps_member_dead * on (job, instance) group_left (cluster) chirps_node_info)
            > on (cluster) group_left () 0.5 * count by (cluster) (chirps_node_info)
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.member }} is dead: it did not leave, and has not come back"
      # Every node that answers a scrape must be alive for all others. In a split into equal halves all nodes report the same number, so it is also compared with the number of nodes.
      - alert: ChirpsViewsDiffer
        expr: |
          min by (cluster) ((chirps_membership_alive and on (job, instance) chirps_node_joined == 1) * on (job, instance) group_left (cluster) chirps_node_info)
            < max by (cluster) ((chirps_membership_alive and on (job, instance) chirps_node_joined == 1) * on (job, instance) group_left (cluster) chirps_node_info)
          or
          min by (cluster) ((chirps_membership_alive and on (job, instance) chirps_node_joined == 1) * on (job, instance) group_left (cluster) chirps_node_info)
            < count by (cluster) (chirps_node_info and on (job, instance) chirps_node_joined == 1)
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "Nodes of {{ $labels.cluster }} disagree about who is alive: the mesh is split, or some cannot reach a node"
      - alert: ChirpsFlapping
        expr: sum by (instance) (increase(swim_false_positives_total[10m])) > 5
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} suspects members that are alive"
      # A node that has not joined gets no answers at all. ChirpsNodeNotReady reports it.
      - alert: ChirpsUnhealthyNode
        expr: swim_local_health >= 3 unless chirps_node_joined == 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} is slow: its own probes are answered late"
      - alert: ChirpsLoopLate
        expr: chirps_loop_lag_seconds > 1
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: "The membership loop of {{ $labels.instance }} is more than a second late"
      - alert: ChirpsIdentityConflict
        expr: increase(swim_identity_conflicts_total[10m]) > 0
        labels: {severity: critical}
        annotations:
          summary: "Two processes claim to be one member; seen by {{ $labels.instance }}"
      - alert: ChirpsMessagesUnknown
        expr: sum by (instance) (increase(chirps_sends_total{outcome="unknown"}[5m])) > 10
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} sends messages that are not acknowledged"
      - alert: ChirpsMessagesDropped
        expr: sum by (instance, reason) (rate(chirps_message_drops_total{reason=~"subscriber_full|queue_full|inbox_full"}[5m])) > 1
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} loses messages: {{ $labels.reason }}"
      # An application that disposes of a busy subscription has chosen that loss.
      - alert: ChirpsMessagesLost
        expr: sum by (instance, cause) (increase(chirps_losses_total{cause!="unsubscribed"}[15m])) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has discarded accepted messages or events: {{ $labels.cause }}"
      - alert: ChirpsEmitsMissed
        expr: sum by (instance) (increase(chirps_emit_gaps_total[15m])) > 0
        labels: {severity: warning}
        annotations:
          summary: "Subscribers on {{ $labels.instance }} may have missed emitted messages"
      - alert: ChirpsControlSlow
        expr: histogram_quantile(0.99, sum by (instance, le) (rate(chirps_control_duration_seconds_bucket[5m]))) > 0.5
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "One in a hundred Control messages of {{ $labels.instance }} takes more than half a second"
      - alert: ChirpsNoConnections
        expr: chirps_transport_connections_active == 0 and chirps_membership_alive > 1
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} has no connection although there are members"
      # A rolling update ends one or two connections for each peer.
      - alert: ChirpsConnectionChurn
        expr: increase(chirps_transport_connections_closed_total[10m]) > 10 * clamp_min(chirps_membership_alive - 1, 1)
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The connections of {{ $labels.instance }} keep ending and being opened again"
      - alert: ChirpsPeersRefused
        expr: sum by (instance, reason) (increase(chirps_transport_peers_refused_total[10m])) > 5
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} refuses peers: {{ $labels.reason }}"
      # Certificates that are valid for days only are renewed when a third of their time is left.
      - alert: ChirpsCertificateExpires
        expr: chirps_tls_certificate_expiry_seconds < 7 * 24 * 3600 unless chirps_tls_certificate_expiry_seconds >= 0.2 * chirps_tls_certificate_lifetime_seconds
        labels: {severity: critical}
        annotations:
          summary: "The certificate of {{ $labels.instance }} {{ if le $value 0.0 }}has expired{{ else }}expires soon{{ end }}"
      # One alert for the cluster, and a new one at 30 and at 7 days.
      - alert: ChirpsAuthorityExpires
        expr: min by (cluster) (chirps_tls_authority_expiry_seconds * on (job, instance) group_left (cluster) chirps_node_info) < 90 * 24 * 3600 >= 30 * 24 * 3600
        labels: {severity: warning, days: "90"}
        annotations:
          summary: "The authority of {{ $labels.cluster }} expires in less than 90 days: chirps certs rotate --authority"
      - alert: ChirpsAuthorityExpires
        expr: min by (cluster) (chirps_tls_authority_expiry_seconds * on (job, instance) group_left (cluster) chirps_node_info) < 30 * 24 * 3600 >= 7 * 24 * 3600
        labels: {severity: warning, days: "30"}
        annotations:
          summary: "The authority of {{ $labels.cluster }} expires in less than 30 days: chirps certs rotate --authority"
      - alert: ChirpsAuthorityExpires
        expr: min by (cluster) (chirps_tls_authority_expiry_seconds * on (job, instance) group_left (cluster) chirps_node_info) < 7 * 24 * 3600
        labels: {severity: critical, days: "7"}
        annotations:
          summary: "The authority of {{ $labels.cluster }} expires in less than 7 days: chirps certs rotate --authority"
      - alert: ChirpsCertificateNotTaken
        expr: increase(chirps_tls_reloads_total{result="failed"}[15m]) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} cannot use its new certificate"
      - alert: ChirpsOutboxGrows
        expr: chirps_outbox_depth > 0 and deriv(chirps_outbox_depth[10m]) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Durable messages pile up in the outbox of {{ $labels.instance }}"
      - alert: ChirpsDurableLag
        expr: chirps_durable_lag_inbox + chirps_durable_lag_broadcast > 10000
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} reads durable messages more slowly than they arrive"
      - alert: ChirpsDurableStopped
        expr: chirps_durable_problems > 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "Something stops durable messages on {{ $labels.instance }}: /readyz names it"
      # A reader that owes no old message is only slow, or belongs to a silo that is gone.
      - alert: ChirpsReaderStuck
        expr: chirps_durable_reader_stalled_lag > 0 unless chirps_durable_reader_age_seconds < 300
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Messages of channel {{ $labels.channel }} wait, and {{ $labels.reader }} stands still"
          description: "If it is retired: chirps channels {{ $labels.channel }} --remove-reader {{ $labels.reader }}"
      - alert: ChirpsMessagesExpireSoon
        expr: chirps_durable_reader_age_seconds >= on (job, instance, channel) group_left () chirps_durable_retention_seconds / 2
        labels: {severity: critical}
        annotations:
          summary: "Messages of channel {{ $labels.channel }} have waited for {{ $labels.reader }} over half of their retention"
      - alert: ChirpsNotMeasured
        expr: max by (cluster) (chirps_durable_measuring * on (job, instance) group_left (cluster) chirps_node_info) == 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "No node of {{ $labels.cluster }} measures how long durable messages wait"
      - alert: ChirpsScheduleFails
        expr: max by (cluster) (chirps_schedules_failing_age_seconds * on (job, instance) group_left (cluster) chirps_node_info) > 300
        labels: {severity: warning}
        annotations:
          summary: "A schedule of {{ $labels.cluster }} has no successful run: chirps leases schedules names it"
      - alert: ChirpsDiskLow
        expr: chirps_disk_free_bytes < 1e9 and predict_linear(chirps_disk_free_bytes[1h], 4 * 3600) < 0 or chirps_disk_free_bytes < 1e8
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "The disk of {{ $labels.instance }} is {{ if lt $value 1e6 }}full:{{ else }}almost full: soon{{ end }} no durable message can be stored"
      - alert: ChirpsOutboxFull
        expr: sum by (instance) (increase(chirps_send_failures_total{reason="outbox_full"}[5m])) > 0
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} rejects durable messages: its outbox or its disk is full"
      - alert: ChirpsDeadLetters
        expr: chirps_durable_dead_waiting > 0
        labels: {severity: warning}
        annotations:
          summary: "Dead letters wait: chirps dead list {{ $labels.channel }}"
      - alert: ChirpsDurableUnread
        expr: chirps_durable_unclaimed > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "Durable messages wait on {{ $labels.instance }} for topics without a subscriber"
