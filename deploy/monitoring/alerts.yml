# Alerts for Prometheus; docs/guides/monitoring.md explains how to use them.
#
# DnsNodeDown expects a job named dns-node.  Each cluster needs a job of its own, because
# DnsNodeBehind compares the nodes of a job.
groups:
  - name: dns-node
    rules:
      - alert: DnsNodeDown
        expr: up{job="dns-node"} == 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "Node at {{ $labels.instance }} does not respond"
          description: >-
            Prometheus can't read the metrics of this node. Its DNS service may be down too. Start
            the node or repair the network. If the node is running, check http_loc in its
            configuration. If it is gone for good, run MEMBER remove on another node.

      - alert: DnsNodeNoMajority
        expr: dns_node_has_majority == 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "Node at {{ $labels.instance }} can't reach a majority of the voters"
          description: >-
            The node answers DNS, but it accepts no changes. Start the missing voters or repair the
            network. If they are lost for good, see "Only a minority of the voters is left" in
            docs/guides/backup.md.

      - alert: DnsNodeNoLeader
        expr: dns_node_has_leader == 0 and dns_node_has_majority == 1
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "Node at {{ $labels.instance }} has no leader"
          description: >-
            Enough voters are connected, but this node knows no leader. It answers DNS and accepts
            no changes. Read the logs of all nodes.

      - alert: DnsNodeMemberSilent
        expr: >-
          dns_node_member_silence_seconds > 30
          and on (job, instance) dns_node_role{role="leader"} == 1
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: "The leader does not hear from node {{ $labels.member }}"
          description: >-
            The last message arrived {{ $value | humanizeDuration }} ago. The cluster can afford to
            lose fewer nodes until this one is back. Start it or repair the network. If it is gone
            for good, run MEMBER remove {{ $labels.member }}.

      - alert: DnsNodeMemberLagging
        expr: >-
          dns_node_member_lag_entries > 1000
          and on (job, instance) dns_node_role{role="leader"} == 1
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "Node {{ $labels.member }} does not keep up with changes"
          description: >-
            It has yet to apply {{ $value }} log entries, and answers DNS with old records. Look for
            a slow disk, a busy processor or a slow network on that node.

      - alert: DnsNodeBehind
        expr: >-
          dns_node_store_revision
          < on (job) group_left () max by (job) (dns_node_store_revision offset 5m)
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: "Node at {{ $labels.instance }} has old records"
          description: >-
            Five minutes ago, another node already had a newer revision than {{ $value }}, which
            this node has now. Run STATUS on this node: its first line says what is wrong.

      - alert: DnsNodeWorkersMissing
        expr: count by (job, instance) (dns_node_worker_up == 0) > 0
        for: 2m
        labels:
          severity: critical
        annotations:
          summary: "Not all workers are running on {{ $labels.instance }}"
          description: >-
            Workers answer DNS queries, and {{ $value }} of them can't. As long as one is left, DNS
            is answered, but more slowly. The log of the node says why workers end.

      - alert: DnsNodeSignaturesEnd
        expr: dns_node_alarm{subject=~"signatures .*"} == 1
        labels:
          severity: critical
        annotations:
          summary: >-
            Signatures expire within three days: {{ reReplaceAll "signatures " "" $labels.subject }}
          description: >-
            Validating resolvers answer SERVFAIL for the zone once its signatures have expired. Sign
            the zone again, then run RELOAD.

      - alert: DnsNodeKeyMissing
        expr: dns_node_alarm{subject="keys"} == 1
        labels:
          severity: critical
        annotations:
          summary: "No member has the cluster key"
          description: >-
            The cluster can't read its own secrets. Import the exported key: see
            "All key files are lost" in docs/guides/backup.md.

      - alert: DnsNodeZoneFiles
        expr: dns_node_alarm{subject="zone files"} == 1
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "Node at {{ $labels.instance }} could not load all zone files"
          description: >-
            The affected zones stay as they were. STATUS on this node names the file and the
            mistake. Correct it, then run RELOAD.

      - alert: DnsNodeClock
        expr: dns_node_alarm{subject=~"clock .*"} == 1
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: The clock of node {{ reReplaceAll "clock " "" $labels.subject }} is wrong
          description: >-
            It is more than a second off. Set it, and synchronize it with NTP.

      - alert: DnsNodeDiskLow
        expr: dns_node_alarm{subject="disk"} == 1
        labels:
          severity: critical
        annotations:
          summary: "Node at {{ $labels.instance }} accepts no changes because its disk is full"
          description: >-
            Less space is free than limits.disk_reserve_mib. Free some space; the node then goes on
            by itself.

      - alert: DnsNodeDiskNearlyFull
        expr: dns_node_disk_free_bytes / dns_node_disk_size_bytes < 0.15
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "The disk of {{ $labels.instance }} is nearly full"
          description: >-
            {{ $value | humanizePercentage }} of the file system with the data directory is free.
            Free more space, or the node will soon stop accepting changes.

      - alert: DnsNodeAlarm
        expr: >-
          dns_node_alarm{subject!~"signatures .*|keys|zone files|clock .*|disk",
          subject!~"workers|majority|leader|member .*"} == 1
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: "Node at {{ $labels.instance }} has an alarm: {{ $labels.subject }}"
          description: >-
            Run STATUS on this node. It says what is wrong and what to do.

      - alert: DnsNodeServfail
        expr: >-
          sum by (job, instance) (rate(dns_node_replies_total{rcode="SERVFAIL"}[5m]))
          / sum by (job, instance) (rate(dns_node_replies_total[5m])) > 0.05
          and sum by (job, instance) (rate(dns_node_replies_total[5m])) > 1
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "Many replies of {{ $labels.instance }} are SERVFAIL"
          description: >-
            Their share is {{ $value | humanizePercentage }}. Usually other servers do not respond,
            or their answers fail DNSSEC validation: see dns_node_upstream_failures_total and
            dns_node_recursion_bogus_total. If neither grows, read the log of the node.

      - alert: DnsNodeKernelDrops
        expr: sum by (job, instance) (rate(dns_node_kernel_drops_total[5m])) > 1
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} loses {{ $value | humanize }} queries per second"
          description: >-
            Queries arrive faster than the workers read them, so the kernel drops some. Clients
            have to ask again. Raise net.core.rmem_max to absorb short bursts. If it lasts, use
            more processor cores or more nodes.

      - alert: DnsNodeSlow
        expr: >-
          histogram_quantile(0.99,
          sum by (job, instance, le) (rate(dns_node_reply_latency_seconds_bucket[5m]))) > 0.5
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "Node at {{ $labels.instance }} is slow to reply"
          description: >-
            One in 100 replies takes longer than {{ $value | humanizeDuration }}. On a resolver,
            other servers may be slow: see dns_node_upstream_failures_total. On a node that only
            serves its own zones, the machine is probably too busy.
