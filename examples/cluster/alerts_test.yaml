# promtool test rules alerts_test.yaml
rule_files: [alerts.yaml, dashboard.yaml]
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

  - name: all targets vanish
    interval: 1m
    input_series:
      - {series: 'up{job="focus", instance="head"}', values: 1+0x10 stale}
    alert_rule_test:
      - {eval_time: 20m, alertname: FocusGone, exp_alerts: []}
      - eval_time: 30m
        alertname: FocusGone
        exp_alerts:
          - exp_labels: {severity: critical, job: focus}
            exp_annotations: &gone {summary: Prometheus has seen no coordinator for 15 minutes. Check whether its pod or its node is gone.}

  - name: one coordinator vanishes beside its worker, and another gets a new pod
    interval: 1m
    input_series:
      - {series: 'up{job="focus", namespace="lost", instance="worker"}', values: 1+0x60}
      - {series: 'focus_steps_total{job="focus", namespace="lost", instance="head"}', values: 0+1x10 stale}
      - {series: 'focus_rollouts_finished{job="focus", namespace="lost", instance="head"}', values: 0+8x10 stale}
      - {series: 'focus_steps_total{job="focus", namespace="moved", instance="old"}', values: 0+1x10 stale}
      - {series: 'focus_steps_total{job="focus", namespace="moved", instance="new"}', values: _x20 0+1x40}
    alert_rule_test:
      - {eval_time: 19m, alertname: FocusGone, exp_alerts: []}
      - eval_time: 50m
        alertname: FocusGone
        exp_alerts:
          - {exp_labels: {severity: critical, job: focus, namespace: lost}, exp_annotations: *gone}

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

  - name: the dashboard of a training with negative rewards
    interval: 1m
    input_series:
      # In each minute, one rollout gets 1 and three get -1.
      - {series: focus_reward_positive_total, values: 0+1x60}
      - {series: focus_reward_negative_total, values: 0+3x60}
      - {series: focus_rollouts_scored_total, values: 0+4x60}
      - {series: focus_generated_tokens_total, values: 0+600x60}
      - {series: focus_steps_total, values: 0+1x60}
      - {series: focus_group_staleness_sum, values: 0+3x60}
      - {series: focus_group_staleness_count, values: 0+2x60}
      - {series: focus_trainer_wait_seconds_total, values: 0+15x60}
    promql_expr_test:
      - {expr: 'round(focus:reward:mean15m, 0.001)', eval_time: 1h, exp_samples: [{value: -0.5}]}
      - {expr: 'round(focus:generated_tokens:rate15m, 0.001)', eval_time: 1h, exp_samples: [{value: 10}]}
      - {expr: 'round(focus:steps:increase1h, 0.001)', eval_time: 1h, exp_samples: [{value: 60}]}
      - {expr: 'round(focus:staleness:mean15m, 0.001)', eval_time: 1h, exp_samples: [{value: 1.5}]}
      - {expr: 'round(focus:trainer_wait:ratio15m, 0.001)', eval_time: 1h, exp_samples: [{value: 0.25}]}
