# promtool test rules alerts_test.yaml
rule_files: [alerts.yaml]
evaluation_interval: 1m
tests:
  - name: a process that keeps crashing, and one that restarts once
    interval: 1m
    input_series:
      - {series: 'up{job="focus", instance="loop"}', values: 1 0 0 0 1 0 0 0 1 0 0 0 1 0 0 0 1 0 0 0 1 0 0 0 1 0 0 0 1 0 0}
      - {series: 'up{job="focus", instance="once"}', values: 1+0x20 0 0 0 1+0x7}
      - {series: 'up{job="other", instance="other"}', values: 0+0x30}
    alert_rule_test:
      - eval_time: 30m
        alertname: FocusDown
        exp_alerts:
          - exp_labels: {severity: critical, job: focus, instance: loop}
            exp_annotations: {summary: loop has been down for most of 15 minutes. Read the last error in its log.}

  - name: a training and a run that stand still, and two that restart and go on
    interval: 1m
    input_series:
      - {series: 'focus_steps_total{command="job", instance="stuck"}', values: 0+1x20 20+0x70}
      - {series: 'focus_steps_total{command="job", instance="restarted"}', values: 0+1x50 0+0x10 1+1x30}
      - {series: 'focus_rollouts_finished{command="run", instance="run"}', values: 0+8x20 160+0x70}
      - {series: 'focus_rollouts_finished{command="run", instance="resumed"}', values: 0+8x50 380+8x40}
    alert_rule_test:
      - {eval_time: 70m, alertname: FocusNoProgress, exp_alerts: []}
      - eval_time: 85m
        alertname: FocusNoProgress
        exp_alerts:
          - exp_labels: {severity: critical, command: job, instance: stuck}
            exp_annotations: {summary: "stuck has made no progress for an hour. Check the trainer, focus_workers and focus_server_state."}
          - exp_labels: {severity: critical, command: run, instance: run}
            exp_annotations: {summary: "run has made no progress for an hour. Check the trainer, focus_workers and focus_server_state."}

  - name: an outage gives one alert, not one for each worker
    interval: 1m
    input_series:
      - {series: 'focus_outage_seconds{command="job", instance="head"}', values: 0+60x7 0}
      - {series: 'focus_outage_seconds{command="work", instance="worker"}', values: 0+60x7 0}
    alert_rule_test:
      - {eval_time: 4m, alertname: FocusOutage, exp_alerts: []}
      - eval_time: 6m
        alertname: FocusOutage
        exp_alerts:
          - exp_labels: {severity: critical, command: job, instance: head}
            exp_annotations: {summary: Rollouts of head have waited 5 minutes for a server. The warning server-gone in its log names it.}
      - {eval_time: 8m, alertname: FocusOutage, exp_alerts: []}

  - name: stale and failed groups add up, and equal rewards do not count
    interval: 1m
    input_series:
      - {series: 'focus_group_staleness_count{instance="lossy"}', values: 0+10x60}
      - {series: 'focus_groups_dropped_total{instance="lossy", reason="stale"}', values: 0+2x60}
      - {series: 'focus_groups_dropped_total{instance="lossy", reason="failed"}', values: 0+1x60}
      - {series: 'focus_group_staleness_count{instance="filtered"}', values: 0+10x60}
      - {series: 'focus_groups_dropped_total{instance="filtered", reason="stale"}', values: 0+2x60}
      - {series: 'focus_groups_dropped_total{instance="filtered", reason="zero_spread"}', values: 0+30x60}
    alert_rule_test:
      - eval_time: 60m
        alertname: FocusGroupsDropped
        exp_alerts:
          - exp_labels: {severity: warning, instance: lossy}
            exp_annotations: {summary: lossy loses more than one group for four that it delivers. See the reasons of focus_groups_dropped_total.}

  - name: only the warning about the disk
    interval: 1m
    input_series:
      - {series: 'focus_warnings{instance="head", code="disk-fills"}', values: 1+0x2}
      - {series: 'focus_warnings{instance="head", code="reply-cut"}', values: 1+0x2}
    alert_rule_test:
      - eval_time: 1m
        alertname: FocusDiskFills
        exp_alerts:
          - exp_labels: {severity: warning, instance: head, code: disk-fills}
            exp_annotations: {summary: "The disk of head will be full. Its log says when. Free some room, or set output.max_mib."}
