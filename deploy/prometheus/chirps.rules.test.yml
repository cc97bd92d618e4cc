# promtool test rules deploy/prometheus/chirps.rules.test.yml
rule_files:
  - chirps.rules.yml
evaluation_interval: 30s
tests:
  - name: The end of an authority is announced three times, and never with development certificates
    interval: 1m
    input_series:
      - series: 'chirps_tls_authority_expiry_seconds{job="chirps",instance="a"}'
        values: "7862400 7862400"
      - series: 'chirps_node_info{job="chirps",instance="a",cluster="fresh",node="a"}'
        values: "1 1"
      - series: 'chirps_tls_authority_expiry_seconds{job="chirps",instance="b"}'
        values: "7689600 7689600"
      - series: 'chirps_node_info{job="chirps",instance="b",cluster="first",node="b"}'
        values: "1 1"
      - series: 'chirps_tls_authority_expiry_seconds{job="chirps",instance="c"}'
        values: "2505600 2505600"
      - series: 'chirps_node_info{job="chirps",instance="c",cluster="second",node="c"}'
        values: "1 1"
      - series: 'chirps_tls_authority_expiry_seconds{job="chirps",instance="d"}'
        values: "3600 3600"
      - series: 'chirps_node_info{job="chirps",instance="d",cluster="third",node="d"}'
        values: "1 1"
      - series: 'chirps_tls_authority_expiry_seconds{job="chirps",instance="e"}'
        values: "3600 3600"
      - series: 'chirps_node_info{job="chirps",instance="e",cluster="third",node="e"}'
        values: "1 1"
      - series: 'chirps_tls_authority_expiry_seconds{job="chirps",instance="f"}'
        values: "NaN NaN"
      - series: 'chirps_node_info{job="chirps",instance="f",cluster="development",node="f"}'
        values: "1 1"
    alert_rule_test:
      - eval_time: 1m
        alertname: ChirpsAuthorityExpires
        exp_alerts:
          - exp_labels: {severity: warning, days: "90", cluster: first}
            exp_annotations: {summary: "The authority of first expires in less than 90 days: chirps certs rotate --authority"}
          - exp_labels: {severity: warning, days: "30", cluster: second}
            exp_annotations: {summary: "The authority of second expires in less than 30 days: chirps certs rotate --authority"}
          - exp_labels: {severity: critical, days: "7", cluster: third}
            exp_annotations: {summary: "The authority of third expires in less than 7 days: chirps certs rotate --authority"}
  - name: Voters that have lost their majority or were never founded are reported, unlike a mesh that uses none
    interval: 1m
    input_series:
      - series: 'chirps_consensus_voting{job="chirps",instance="a"}'
        values: "1 1 0 0 0 0 0"
      - series: 'chirps_node_info{job="chirps",instance="a",cluster="lost",node="a"}'
        values: "1x6"
      - series: 'chirps_consensus_voting{job="chirps",instance="b"}'
        values: "0x6"
      - series: 'chirps_node_info{job="chirps",instance="b",cluster="unused",node="b"}'
        values: "1x6"
      - series: 'chirps_consensus_used{job="chirps",instance="b"}'
        values: "0x6"
      - series: 'chirps_consensus_voting{job="chirps",instance="c"}'
        values: "0x6"
      - series: 'chirps_consensus_used{job="chirps",instance="c"}'
        values: "1x6"
      - series: 'chirps_node_info{job="chirps",instance="c",cluster="new",node="c"}'
        values: "1x6"
    alert_rule_test:
      - eval_time: 5m
        alertname: ChirpsNoMajority
        exp_alerts:
          - exp_labels: {severity: critical, cluster: lost}
            exp_annotations: {summary: "The voters of lost are missing or have no majority; chirps leases says what to do"}
          - exp_labels: {severity: critical, cluster: new}
            exp_annotations: {summary: "The voters of new are missing or have no majority; chirps leases says what to do"}
  - name: a node that stops answering
    interval: 30s
    input_series:
      - series: 'up{job="chirps", instance="a"}'
        values: "1 1 0x10"
    alert_rule_test:
      - eval_time: 1m
        alertname: ChirpsNodeDown
        exp_alerts: []
      - eval_time: 3m
        alertname: ChirpsNodeDown
        exp_alerts:
          - exp_labels: {severity: critical, job: chirps, instance: a}
            exp_annotations: {summary: "a does not answer a scrape"}
  - name: a node that is not ready for a while
    interval: 30s
    input_series:
      - series: 'chirps_node_ready{instance="a"}'
        values: "1 0 0 1 0x10"
    alert_rule_test:
      - eval_time: 1m30s
        alertname: ChirpsNodeNotReady
        exp_alerts: []
      - eval_time: 5m
        alertname: ChirpsNodeNotReady
        exp_alerts:
          - exp_labels: {severity: warning, instance: a}
            exp_annotations: {summary: "a is not ready; /readyz says why"}
  - name: a node that the others still see, and that sees none of them
    interval: 30s
    input_series:
      - series: 'chirps_node_info{job="pods", instance="a", cluster="c", node="n1"}'
        values: "1x40"
      - series: 'chirps_node_joined{job="pods", instance="a"}'
        values: "1x40"
      - series: 'chirps_node_info{job="pods", instance="b", cluster="c", node="n2"}'
        values: "1x40"
      - series: 'chirps_node_joined{job="pods", instance="b"}'
        values: "1x40"
      - series: 'chirps_node_info{job="pods", instance="c", cluster="c", node="n3"}'
        values: "1x40"
      - series: 'chirps_node_joined{job="pods", instance="c"}'
        values: "1x40"
      - series: 'chirps_membership_alive{job="pods", instance="a"}'
        values: "3x4 1x30"
      - series: 'chirps_membership_alive{job="pods", instance="b"}'
        values: "3x4 2x30"
      - series: 'chirps_membership_alive{job="pods", instance="c"}'
        values: "3x4 2x30"
      - series: 'chirps_member_dead{job="pods", instance="a", member="n2"}'
        values: "_x4 1x30"
      - series: 'swim_false_positives_total{instance="a", status="suspect"}'
        values: "0x4 0+1x30"
    alert_rule_test:
      - eval_time: 2m
        alertname: ChirpsViewsDiffer
        exp_alerts: []
      - eval_time: 6m
        alertname: ChirpsViewsDiffer
        exp_alerts:
          - exp_labels: {severity: critical, cluster: c}
            exp_annotations: {summary: "Nodes of c disagree about who is alive: the mesh is split, or some cannot reach a node"}
      - eval_time: 6m
        alertname: ChirpsMemberDead
        exp_alerts: []
      - eval_time: 7m
        alertname: ChirpsFlapping
        exp_alerts:
          - exp_labels: {severity: warning, instance: a}
            exp_annotations: {summary: "a suspects members that are alive"}
  - name: a mesh that is split in two equal halves
    interval: 30s
    input_series:
      - series: 'chirps_node_info{job="pods", instance="a", cluster="c", node="na"}'
        values: "1x40"
      - series: 'chirps_node_joined{job="pods", instance="a"}'
        values: "1x40"
      - series: 'chirps_node_info{job="pods", instance="b", cluster="c", node="nb"}'
        values: "1x40"
      - series: 'chirps_node_joined{job="pods", instance="b"}'
        values: "1x40"
      - series: 'chirps_node_info{job="pods", instance="c", cluster="c", node="nc"}'
        values: "1x40"
      - series: 'chirps_node_joined{job="pods", instance="c"}'
        values: "1x40"
      - series: 'chirps_node_info{job="pods", instance="d", cluster="c", node="nd"}'
        values: "1x40"
      - series: 'chirps_node_joined{job="pods", instance="d"}'
        values: "1x40"
      - series: 'chirps_membership_alive{job="pods", instance="a"}'
        values: "4x4 2x30"
      - series: 'chirps_membership_alive{job="pods", instance="b"}'
        values: "4x4 2x30"
      - series: 'chirps_membership_alive{job="pods", instance="c"}'
        values: "4x4 2x30"
      - series: 'chirps_membership_alive{job="pods", instance="d"}'
        values: "4x4 2x30"
    alert_rule_test:
      - eval_time: 2m
        alertname: ChirpsViewsDiffer
        exp_alerts: []
      - eval_time: 6m
        alertname: ChirpsViewsDiffer
        exp_alerts:
          - exp_labels: {severity: critical, cluster: c}
            exp_annotations: {summary: "Nodes of c disagree about who is alive: the mesh is split, or some cannot reach a node"}
  - name: two members that die one after the other, found by their annotations
    interval: 30s
    input_series:
      - series: 'chirps_node_info{job="pods", instance="a", cluster="c", node="n1"}'
        values: "1x40"
      - series: 'chirps_node_joined{job="pods", instance="a"}'
        values: "1x40"
      - series: 'chirps_node_info{job="pods", instance="b", cluster="c", node="n2"}'
        values: "1x40"
      - series: 'chirps_node_joined{job="pods", instance="b"}'
        values: "1x40"
      - series: 'chirps_node_info{job="pods", instance="c", cluster="c", node="n3"}'
        values: "1x40"
      - series: 'chirps_node_joined{job="pods", instance="c"}'
        values: "1x40"
      - series: 'chirps_node_info{job="pods", instance="d", cluster="c", node="n4"}'
        values: "1x4 stale"
      - series: 'chirps_node_joined{job="pods", instance="d"}'
        values: "1x4 stale"
      - series: 'chirps_node_info{job="pods", instance="e", cluster="c", node="n5"}'
        values: "1x8 stale"
      - series: 'chirps_node_joined{job="pods", instance="e"}'
        values: "1x8 stale"
      - series: 'chirps_membership_alive{job="pods", instance="a"}'
        values: "5x4 4x4 3x30"
      - series: 'chirps_membership_alive{job="pods", instance="b"}'
        values: "5x4 4x4 3x30"
      - series: 'chirps_membership_alive{job="pods", instance="c"}'
        values: "5x4 4x4 3x30"
      - series: 'up{job="pods", instance="d"}'
        values: "1x4 0x34"
      - series: 'up{job="pods", instance="e"}'
        values: "1x8 0x30"
      - series: 'chirps_member_dead{job="pods", instance="a", member="n4"}'
        values: "_x4 1x34"
      - series: 'chirps_member_dead{job="pods", instance="a", member="n5"}'
        values: "_x8 1x30"
      - series: 'chirps_member_dead{job="pods", instance="b", member="n4"}'
        values: "_x4 1x34"
      - series: 'chirps_member_dead{job="pods", instance="b", member="n5"}'
        values: "_x8 1x30"
      - series: 'chirps_member_dead{job="pods", instance="c", member="n4"}'
        values: "_x4 1x34"
      - series: 'chirps_member_dead{job="pods", instance="c", member="n5"}'
        values: "_x8 1x30"
    alert_rule_test:
      - eval_time: 3m
        alertname: ChirpsMemberDead
        exp_alerts:
          - exp_labels: {severity: warning, cluster: c, member: n4}
            exp_annotations: {summary: "n4 is dead: it did not leave, and has not come back"}
      - eval_time: 15m
        alertname: ChirpsMemberDead
        exp_alerts:
          - exp_labels: {severity: warning, cluster: c, member: n4}
            exp_annotations: {summary: "n4 is dead: it did not leave, and has not come back"}
          - exp_labels: {severity: warning, cluster: c, member: n5}
            exp_annotations: {summary: "n5 is dead: it did not leave, and has not come back"}
      - eval_time: 15m
        alertname: ChirpsNodeDown
        exp_alerts: []
      - eval_time: 15m
        alertname: ChirpsViewsDiffer
        exp_alerts: []
  - name: a pod whose HTTP does not answer although it is a member
    interval: 30s
    input_series:
      - series: 'chirps_node_info{job="pods", instance="a", cluster="c", node="n1"}'
        values: "1x40"
      - series: 'chirps_node_joined{job="pods", instance="a"}'
        values: "1x40"
      - series: 'chirps_node_info{job="pods", instance="b", cluster="c", node="n2"}'
        values: "1x4 stale"
      - series: 'chirps_node_joined{job="pods", instance="b"}'
        values: "1x4 stale"
      - series: 'up{job="pods", instance="b"}'
        values: "1x4 0x34"
    alert_rule_test:
      - eval_time: 10m
        alertname: ChirpsNodeDown
        exp_alerts:
          - exp_labels: {severity: critical, job: pods, instance: b, cluster: c, node: n2}
            exp_annotations: {summary: "b does not answer a scrape"}
  - name: doubles and refusals
    interval: 30s
    input_series:
      - series: 'swim_identity_conflicts_total{instance="a"}'
        values: "0 0 1x20"
      - series: 'chirps_transport_peers_refused_total{instance="a", reason="untrusted_authority"}'
        values: "0+2x20"
      - series: 'chirps_tls_reloads_total{instance="a", result="failed"}'
        values: "0 0 1x20"
    alert_rule_test:
      - eval_time: 2m
        alertname: ChirpsIdentityConflict
        exp_alerts:
          - exp_labels: {severity: critical, instance: a}
            exp_annotations: {summary: "Two processes claim to be one member; seen by a"}
      - eval_time: 5m
        alertname: ChirpsPeersRefused
        exp_alerts:
          - exp_labels: {severity: warning, instance: a, reason: untrusted_authority}
            exp_annotations: {summary: "a refuses peers: untrusted_authority"}
      - eval_time: 2m
        alertname: ChirpsCertificateNotTaken
        exp_alerts:
          - exp_labels: {severity: warning, instance: a, result: failed}
            exp_annotations: {summary: "a cannot use its new certificate"}
  - name: connections that do not last
    interval: 30s
    input_series:
      - series: 'chirps_transport_connections_closed_total{instance="a"}'
        values: "0+4x60"
      - series: 'chirps_transport_connections_closed_total{instance="b"}'
        values: "0+4x60"
      - series: 'chirps_membership_alive{instance="a"}'
        values: "3x60"
      - series: 'chirps_membership_alive{instance="b"}'
        values: "50x60"
    alert_rule_test:
      - eval_time: 20m
        alertname: ChirpsConnectionChurn
        exp_alerts:
          - exp_labels: {severity: warning, instance: a}
            exp_annotations: {summary: "The connections of a keep ending and being opened again"}
  - name: dead letters, an expired certificate, a full disk, and a node that has not joined
    interval: 1m
    input_series:
      - series: 'chirps_durable_dead_waiting{instance="a",channel="orders.dead"}'
        values: "3x10"
      - series: 'chirps_durable_dead_waiting{instance="a",channel="resent.dead"}'
        values: "3 3 stale"
      - series: 'chirps_tls_certificate_expiry_seconds{instance="a"}'
        values: "0-60x10"
      - series: 'chirps_disk_free_bytes{instance="a"}'
        values: "0x10"
      - series: 'swim_local_health{instance="a"}'
        values: "8x10"
      - series: 'chirps_node_joined{instance="a"}'
        values: "0x10"
    alert_rule_test:
      - eval_time: 6m
        alertname: ChirpsDeadLetters
        exp_alerts:
          - exp_labels: {severity: warning, instance: a, channel: orders.dead}
            exp_annotations: {summary: "Dead letters wait: chirps dead list orders.dead"}
      - eval_time: 6m
        alertname: ChirpsCertificateExpires
        exp_alerts:
          - exp_labels: {severity: critical, instance: a}
            exp_annotations: {summary: "The certificate of a has expired"}
      - eval_time: 6m
        alertname: ChirpsDiskLow
        exp_alerts:
          - exp_labels: {severity: critical, instance: a}
            exp_annotations: {summary: "The disk of a is full: no durable message can be stored"}
      - eval_time: 6m
        alertname: ChirpsUnhealthyNode
        exp_alerts: []
  - name: a single lost message
    interval: 1m
    input_series:
      - series: 'chirps_losses_total{instance="a",cause="gap"}'
        values: "0 0 1x30"
      - series: 'chirps_losses_total{instance="a",cause="unsubscribed"}'
        values: "0 0 1x30"
    alert_rule_test:
      - eval_time: 3m
        alertname: ChirpsMessagesLost
        exp_alerts:
          - exp_labels: {severity: warning, instance: a, cause: gap}
            exp_annotations: {summary: "a has discarded accepted messages or events: gap"}
      - eval_time: 20m
        alertname: ChirpsMessagesLost
        exp_alerts: []
  - name: a gap in emitted messages
    interval: 1m
    input_series:
      - series: 'chirps_emit_gaps_total{instance="a"}'
        values: "0 0 1x30"
    alert_rule_test:
      - eval_time: 3m
        alertname: ChirpsEmitsMissed
        exp_alerts:
          - exp_labels: {severity: warning, instance: a}
            exp_annotations: {summary: "Subscribers on a may have missed emitted messages"}
      - eval_time: 20m
        alertname: ChirpsEmitsMissed
        exp_alerts: []
  - name: a slow node
    interval: 30s
    input_series:
      - series: 'swim_local_health{instance="a"}'
        values: "0 3x10"
      - series: 'chirps_loop_lag_seconds{instance="a"}'
        values: "0 2x10"
      - series: 'chirps_transport_connections_active{instance="a"}'
        values: "2 0x10"
      - series: 'chirps_membership_alive{instance="a"}'
        values: "3x10"
    alert_rule_test:
      - eval_time: 3m
        alertname: ChirpsUnhealthyNode
        exp_alerts:
          - exp_labels: {severity: warning, instance: a}
            exp_annotations: {summary: "a is slow: its own probes are answered late"}
      - eval_time: 1m30s
        alertname: ChirpsLoopLate
        exp_alerts:
          - exp_labels: {severity: critical, instance: a}
            exp_annotations: {summary: "The membership loop of a is more than a second late"}
      - eval_time: 3m
        alertname: ChirpsNoConnections
        exp_alerts:
          - exp_labels: {severity: critical, instance: a}
            exp_annotations: {summary: "a has no connection although there are members"}
  - name: messages that are lost, slow or doubtful
    interval: 30s
    input_series:
      - series: 'chirps_sends_total{instance="a", profile="control", outcome="unknown"}'
        values: "0+5x20"
      - series: 'chirps_message_drops_total{instance="a", reason="subscriber_full"}'
        values: "0+60x20"
      - series: 'chirps_message_drops_total{instance="a", reason="no_subscriber"}'
        values: "0+600x20"
      - series: 'chirps_control_duration_seconds_bucket{instance="a", le="0.5"}'
        values: "0+1x40"
      - series: 'chirps_control_duration_seconds_bucket{instance="a", le="1"}'
        values: "0+100x40"
      - series: 'chirps_control_duration_seconds_bucket{instance="a", le="+Inf"}'
        values: "0+100x40"
    alert_rule_test:
      - eval_time: 5m
        alertname: ChirpsMessagesUnknown
        exp_alerts:
          - exp_labels: {severity: warning, instance: a}
            exp_annotations: {summary: "a sends messages that are not acknowledged"}
      - eval_time: 5m
        alertname: ChirpsMessagesDropped
        exp_alerts:
          - exp_labels: {severity: warning, instance: a, reason: subscriber_full}
            exp_annotations: {summary: "a loses messages: subscriber_full"}
      - eval_time: 10m
        alertname: ChirpsControlSlow
        exp_alerts:
          - exp_labels: {severity: warning, instance: a}
            exp_annotations: {summary: "One in a hundred Control messages of a takes more than half a second"}
  - name: durable messages that stop
    interval: 30s
    input_series:
      - series: 'chirps_durable_problems{instance="a"}'
        values: "1x30"
      - series: 'chirps_durable_problems{instance="b"}'
        values: "0 1 1 0x27"
      - series: 'chirps_durable_reader_stalled_lag{instance="a",channel="orders",reader="billing"}'
        values: "1000x30"
      - series: 'chirps_durable_reader_age_seconds{instance="a",channel="orders",reader="billing"}'
        values: "0+30x30"
      - series: 'chirps_durable_reader_stalled_lag{instance="a",channel="orders",reader="slow"}'
        values: "10x30"
      - series: 'chirps_durable_reader_age_seconds{instance="a",channel="orders",reader="slow"}'
        values: "60x30"
      - series: 'chirps_durable_retention_seconds{instance="a",channel="orders"}'
        values: "900x30"
    alert_rule_test:
      - eval_time: 3m
        alertname: ChirpsDurableStopped
        exp_alerts:
          - exp_labels: {severity: critical, instance: a}
            exp_annotations: {summary: "Something stops durable messages on a: /readyz names it"}
      - eval_time: 10m
        alertname: ChirpsReaderStuck
        exp_alerts:
          - exp_labels: {severity: warning, instance: a, channel: orders, reader: billing}
            exp_annotations:
              summary: "Messages of channel orders wait, and billing stands still"
              description: "If it is retired: chirps channels orders --remove-reader billing"
      - eval_time: 7m
        alertname: ChirpsMessagesExpireSoon
      - eval_time: 8m
        alertname: ChirpsMessagesExpireSoon
        exp_alerts:
          - exp_labels: {severity: critical, instance: a, channel: orders, reader: billing}
            exp_annotations: {summary: "Messages of channel orders have waited for billing over half of their retention"}
  - name: no node measures, and a schedule fails
    interval: 1m
    input_series:
      - {series: 'chirps_node_info{instance="a",cluster="shop"}', values: "1x10"}
      - {series: 'chirps_node_info{instance="b",cluster="shop"}', values: "1x10"}
      - {series: 'chirps_node_info{instance="c",cluster="unused"}', values: "1x10"}
      - {series: 'chirps_durable_measuring{instance="a"}', values: "0x10"}
      - {series: 'chirps_durable_measuring{instance="b"}', values: "0x7 1x3"}
      - {series: 'chirps_durable_measuring{instance="c"}', values: "NaN NaN NaN NaN NaN NaN NaN NaN NaN NaN NaN"}
      - {series: 'chirps_schedules_failing_age_seconds{instance="a"}', values: "0+60x10"}
      - {series: 'chirps_schedules_failing_age_seconds{instance="b"}', values: "0+60x10"}
    alert_rule_test:
      - eval_time: 6m
        alertname: ChirpsNotMeasured
        exp_alerts:
          - exp_labels: {severity: warning, cluster: shop}
            exp_annotations: {summary: "No node of shop measures how long durable messages wait"}
      - eval_time: 9m
        alertname: ChirpsNotMeasured
      - eval_time: 6m
        alertname: ChirpsScheduleFails
        exp_alerts:
          - exp_labels: {severity: warning, cluster: shop}
            exp_annotations: {summary: "A schedule of shop has no successful run: chirps leases schedules names it"}
  - name: certificates and durable messages
    interval: 30s
    input_series:
      - series: 'chirps_tls_certificate_expiry_seconds{instance="a"}'
        values: "604000x10"
      - series: 'chirps_tls_certificate_expiry_seconds{instance="b"}'
        values: "605000x10"
      - series: 'chirps_tls_certificate_expiry_seconds{instance="renewed"}'
        values: "100000x10"
      - series: 'chirps_tls_certificate_lifetime_seconds{instance="renewed"}'
        values: "259200x10"
      - series: 'chirps_outbox_depth{instance="a"}'
        values: "0+10x40"
      - series: 'chirps_outbox_depth{instance="b"}'
        values: "400-10x40"
      - series: 'chirps_send_failures_total{instance="a", reason="outbox_full"}'
        values: "0x4 3x36"
      - series: 'chirps_disk_free_bytes{instance="a"}'
        values: "900000000-10000000x80"
      - series: 'chirps_disk_free_bytes{instance="b"}'
        values: "900000000x80"
      - series: 'chirps_durable_unclaimed{instance="a"}'
        values: "0x4 5x50"
      - series: 'chirps_durable_lag_inbox{instance="a"}'
        values: "6000x40"
      - series: 'chirps_durable_lag_broadcast{instance="a"}'
        values: "6000x40"
    alert_rule_test:
      - eval_time: 1m
        alertname: ChirpsCertificateExpires
        exp_alerts:
          - exp_labels: {severity: critical, instance: a}
            exp_annotations: {summary: "The certificate of a expires soon"}
      - eval_time: 15m
        alertname: ChirpsOutboxGrows
        exp_alerts:
          - exp_labels: {severity: warning, instance: a}
            exp_annotations: {summary: "Durable messages pile up in the outbox of a"}
      - eval_time: 10m
        alertname: ChirpsDurableLag
        exp_alerts:
          - exp_labels: {severity: warning, instance: a}
            exp_annotations: {summary: "a reads durable messages more slowly than they arrive"}
      - eval_time: 4m
        alertname: ChirpsOutboxFull
        exp_alerts:
          - exp_labels: {severity: critical, instance: a}
            exp_annotations: {summary: "a rejects durable messages: its outbox or its disk is full"}
      - eval_time: 10m
        alertname: ChirpsDurableUnread
        exp_alerts: []
      - eval_time: 20m
        alertname: ChirpsDurableUnread
        exp_alerts:
          - exp_labels: {severity: warning, instance: a}
            exp_annotations: {summary: "Durable messages wait on a for topics without a subscriber"}
      - eval_time: 20m
        alertname: ChirpsDiskLow
        exp_alerts:
          - exp_labels: {severity: critical, instance: a}
            exp_annotations: {summary: "The disk of a is almost full: soon no durable message can be stored"}
