# promtool test rules alerts_test.yml
#
# ALERTS holds the alerts that fire.  Each test lists all of them, so none may fire in addition.
rule_files:
  - alerts.yml
evaluation_interval: 30s

tests:
  - name: a healthy cluster that takes changes
    interval: 30s
    input_series:
      - {series: 'up{job="dns-node", instance="a"}', values: "1x40"}
      - {series: 'dns_node_has_majority{instance="a"}', values: "1x40"}
      - {series: 'dns_node_has_leader{instance="a"}', values: "1x40"}
      - {series: 'dns_node_role{instance="a", role="leader"}', values: "1x40"}
      - {series: 'dns_node_member_silence_seconds{instance="a", member="1"}', values: "0.4x40"}
      - {series: 'dns_node_worker_up{instance="a", worker="0"}', values: "1x40"}
      - {series: 'dns_node_store_revision{instance="a"}', values: "100+50x40"}
      - {series: 'dns_node_store_revision{instance="b"}', values: "80+50x40"}
      - {series: 'dns_node_replies_total{instance="a", rcode="NOERROR"}', values: "0+9000x40"}
      - {series: 'dns_node_replies_total{instance="a", rcode="SERVFAIL"}', values: "0+90x40"}
    promql_expr_test:
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 20m, exp_samples: []}

  - name: one of three nodes is down
    interval: 30s
    input_series:
      - {series: 'up{job="dns-node", instance="a"}', values: "1x20"}
      - {series: 'up{job="dns-node", instance="b"}', values: "1x20"}
      - {series: 'up{job="dns-node", instance="c"}', values: "0x20"}
      - {series: 'dns_node_role{instance="a", role="leader"}', values: "1x20"}
      - {series: 'dns_node_role{instance="b", role="leader"}', values: "0x20"}
      - {series: 'dns_node_member_silence_seconds{instance="a", member="2"}', values: "0+30x20"}
      - {series: 'dns_node_member_silence_seconds{instance="b", member="2"}', values: "0+30x20"}
    alert_rule_test:
      - eval_time: 5m
        alertname: DnsNodeMemberSilent
        exp_alerts:
          - exp_labels: {severity: warning, instance: a, member: "2"}
            exp_annotations:
              summary: The leader does not hear from node 2
              description: >-
                The last message arrived 5m 0s ago. The cluster can afford to lose fewer nodes until
                this one is back. Start it or repair the network. If it is gone for good, run
                MEMBER remove 2.
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 5m
        exp_samples:
          - {labels: '{alertname="DnsNodeDown", instance="c"}', value: 1}
          - {labels: '{alertname="DnsNodeMemberSilent", instance="a"}', value: 1}

  - name: a node without a majority, and one without a leader
    interval: 30s
    input_series:
      - {series: 'dns_node_has_majority{instance="a"}', values: "0x20"}
      - {series: 'dns_node_has_leader{instance="a"}', values: "0x20"}
      - {series: 'dns_node_has_majority{instance="b"}', values: "1x20"}
      - {series: 'dns_node_has_leader{instance="b"}', values: "0x20"}
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 5m
        exp_samples:
          - {labels: '{alertname="DnsNodeNoMajority", instance="a"}', value: 1}
          - {labels: '{alertname="DnsNodeNoLeader", instance="b"}', value: 1}

  - name: one node does not follow
    interval: 30s
    input_series:
      - {series: 'dns_node_store_revision{instance="a"}', values: "7 8x40"}
      - {series: 'dns_node_store_revision{instance="b"}', values: "7x40"}
      - {series: 'dns_node_store_revision{job="other", instance="c"}', values: "3x40"}
      - {series: 'dns_node_role{instance="a", role="leader"}', values: "1x40"}
      - {series: 'dns_node_member_lag_entries{instance="a", member="1"}', values: "5000x40"}
    promql_expr_test:
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 4m, exp_samples: []}
      - expr: count by (alertname, instance, member) (ALERTS{alertstate="firing"})
        eval_time: 10m
        exp_samples:
          - {labels: '{alertname="DnsNodeBehind", instance="b"}', value: 1}
          - {labels: '{alertname="DnsNodeMemberLagging", instance="a", member="1"}', value: 1}

  - name: each alarm of a node has one alert
    interval: 30s
    input_series:
      - {series: 'dns_node_alarm{subject="signatures a.example."}', values: "1x20"}
      - {series: 'dns_node_alarm{subject="keys"}', values: "1x20"}
      - {series: 'dns_node_alarm{subject="zone files"}', values: "1x20"}
      - {series: 'dns_node_alarm{subject="clock 2"}', values: "1x20"}
      - {series: 'dns_node_alarm{subject="disk"}', values: "1x20"}
      - {series: 'dns_node_alarm{subject="store of 1"}', values: "1x20"}
      - {series: 'dns_node_alarm{subject="member 2"}', values: "1x20"}  # DnsNodeMemberSilent has it
    alert_rule_test:
      - eval_time: 8m
        alertname: DnsNodeClock
        exp_alerts:
          - exp_labels: {severity: warning, subject: clock 2}
            exp_annotations:
              summary: The clock of node 2 is wrong
              description: It is more than a second off. Set it, and synchronize it with NTP.
    promql_expr_test:
      - expr: count by (alertname, subject) (ALERTS{alertstate="firing"})
        eval_time: 8m
        exp_samples:
          - labels: '{alertname="DnsNodeSignaturesEnd", subject="signatures a.example."}'
            value: 1
          - {labels: '{alertname="DnsNodeKeyMissing", subject="keys"}', value: 1}
          - {labels: '{alertname="DnsNodeZoneFiles", subject="zone files"}', value: 1}
          - {labels: '{alertname="DnsNodeClock", subject="clock 2"}', value: 1}
          - {labels: '{alertname="DnsNodeDiskLow", subject="disk"}', value: 1}
          - {labels: '{alertname="DnsNodeAlarm", subject="store of 1"}', value: 1}

  - name: a node in trouble
    interval: 30s
    input_series:
      - {series: 'dns_node_worker_up{instance="a", worker="0"}', values: "1x60"}
      - {series: 'dns_node_worker_up{instance="a", worker="1"}', values: "0x60"}
      - {series: 'dns_node_disk_free_bytes{instance="a"}', values: "12x60"}
      - {series: 'dns_node_disk_size_bytes{instance="a"}', values: "100x60"}
      - {series: 'dns_node_replies_total{instance="a", rcode="NOERROR"}', values: "0+900x60"}
      - {series: 'dns_node_replies_total{instance="a", rcode="SERVFAIL"}', values: "0+100x60"}
      - {series: 'dns_node_kernel_drops_total{instance="a", address="[::]:53"}', values: "0+60x60"}
      - series: 'dns_node_reply_latency_seconds_bucket{instance="a", le="0.524288"}'
        values: "0+900x60"
      - series: 'dns_node_reply_latency_seconds_bucket{instance="a", le="1.048576"}'
        values: "0+1000x60"
      - series: 'dns_node_reply_latency_seconds_bucket{instance="a", le="+Inf"}'
        values: "0+1000x60"
    alert_rule_test:
      - eval_time: 25m
        alertname: DnsNodeKernelDrops
        exp_alerts:
          - exp_labels: {severity: warning, instance: a}
            exp_annotations:
              summary: a loses 2 queries per second
              description: >-
                Queries arrive faster than the workers read them, so the kernel drops some. Clients
                have to ask again. Raise net.core.rmem_max to absorb short bursts. If it lasts, use
                more processor cores or more nodes.
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 25m
        exp_samples:
          - {labels: '{alertname="DnsNodeWorkersMissing"}', value: 1}
          - {labels: '{alertname="DnsNodeDiskNearlyFull"}', value: 1}
          - {labels: '{alertname="DnsNodeServfail"}', value: 1}
          - {labels: '{alertname="DnsNodeKernelDrops"}', value: 1}
          - {labels: '{alertname="DnsNodeSlow"}', value: 1}
