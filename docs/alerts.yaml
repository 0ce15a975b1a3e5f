# Alerts for Prometheus; docs/monitoring.md says what they need. Severity page is worth a night's sleep.
# Every rule groups by job, because two clusters may have the same name.
groups:
  - name: tangaroa
    rules:
      # Metrics of a node that is down vanish, so this asks for a cluster that says it is ready, not for one that says it is not.
      # Here and below the median decides: one node may lie, or be cut off from the others.
      - alert: TangaroaCannotWrite
        expr: >-
          (group by (job) (up{job=~"tangaroa.*"}) unless quantile by (job) (0.5, tangaroa_ready) > 0)
          or absent(up{job=~"tangaroa.*"})
        for: 1m
        labels: { severity: page }
        annotations:
          summary: Most nodes of {{ $labels.job }} are down, cut off, or find no quorum
          description: Start the nodes that are down. Then `tangaroa why stalled` says which signatures are missing.
      - alert: TangaroaNodeLies
        expr: >-
          max by (job, cluster, member) (tangaroa_evidence) > 0
          unless quantile by (job, cluster, member) (0.5, tangaroa_member_suspended) > 0
        labels: { severity: page }
        annotations:
          summary: '{{ $labels.member }} of {{ $labels.job }} signed contradictions, and still votes'
          description: '`tangaroa evidence list` verifies the evidence, and docs/operations.md says what to do.'
      - alert: TangaroaNodeReplaced
        expr: >-
          max by (job, cluster, member, by) (tangaroa_member_suspended) > 0
          and on (job, cluster, member) quantile by (job, cluster, member) (0.5, tangaroa_member_suspended) > 0
        labels: { severity: ticket }
        annotations:
          summary: '{{ $labels.by }} of {{ $labels.job }} has replaced the voter {{ $labels.member }}, which signed contradictions'
          description: '`tangaroa member list` says what to do once you know why.'
      - alert: TangaroaNodeDown
        expr: up{job=~"tangaroa.*"} == 0
        for: 5m
        labels: { severity: ticket }
        annotations:
          summary: The node at {{ $labels.instance }} does not answer
          description: Its log says why it ended. A node that lost its disk returns under a new key.
      - alert: TangaroaDiskStalled
        expr: tangaroa_disk_stall_seconds > 0
        for: 1m
        labels: { severity: ticket }
        annotations:
          summary: The disk of {{ $labels.node }} in {{ $labels.job }} does not finish a write
          description: The node cannot help a quorum, so stop no other voter. It recovers when its disk does.
      - alert: TangaroaHasNoReserve
        expr: >-
          quantile by (job, cluster) (0.5,
          tangaroa_voters{kind="healthy"} - ignoring (kind) tangaroa_voters{kind="quorum"}) <= 0
        for: 15m
        labels: { severity: ticket }
        annotations:
          summary: If one more voter of {{ $labels.job }} stops, nothing can be written
          description: '`tangaroa status` names the voters that are down, stuck or faulty.'
      - alert: TangaroaNearlyFull
        expr: >-
          quantile by (job, cluster, prefix) (0.5, tangaroa_state_used_bytes / tangaroa_state_limit_bytes) > 0.8
        for: 5m
        labels: { severity: ticket }
        annotations:
          summary: '{{ $labels.job }} has little room left under the prefix "{{ $labels.prefix }}" of its keys'
          description: Delete keys there, and compact with etcd, or raise the limit with `tangaroa change set --limit`. `tangaroa status` says how full it is.
      - alert: TangaroaLogAhead
        expr: time() + (quantile by (job, cluster) (0.5, tangaroa_log_ahead_seconds) > 0)
        for: 1m
        labels: { severity: ticket }
        annotations:
          summary: The log of {{ $labels.job }} is ahead of the clocks, and no value expires until {{ $value | humanizeTimestamp }}
          description: The clocks were ahead, or are behind now. `tangaroa why` says what to do.
      - alert: TangaroaCertificateEnds
        expr: tangaroa_certificate_end_timestamp_seconds - time() < 14 * 86400
        labels: { severity: ticket }
        annotations:
          summary: The certificate of {{ $labels.node }}{{ if $labels.owner }}'s client{{ end }} in {{ $labels.job }} ends within 14 days
          description: docs/tls.md says how to renew it. The node takes the new one while it runs.
