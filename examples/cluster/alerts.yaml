# Six alerts for a training that nobody watches. Add this file to `rule_files` of Prometheus.
# They expect that the scrape job of the coordinator and its workers is named focus.
groups:
  - name: focus
    rules:
      # The average also finds a process that crashes again after each restart.
      - alert: FocusDown
        expr: avg_over_time(up{job="focus"}[15m]) < 0.5
        for: 10m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} has been down for most of 15 minutes. Read the last error in its log."

      # A target that Prometheus has found by discovery never gets up == 0: its series just end. The first part finds a
      # coordinator whose workers are still there. A job that has finished looks the same, so silence this alert then.
      - alert: FocusGone
        expr: |
          (
            group by (job, namespace) (last_over_time({__name__=~"focus_steps_total|focus_rollouts_finished"}[1d]))
              unless group by (job, namespace) (last_over_time({__name__=~"focus_steps_total|focus_rollouts_finished"}[15m]))
          )
            or on (job) absent_over_time(up{job="focus"}[15m])
        labels: {severity: critical}
        annotations:
          summary: "Prometheus has seen no coordinator for 15 minutes. Check whether its pod or its node is gone."

      # Both times together must be longer than your slowest step with its checkpoint and evaluation.
      - alert: FocusNoProgress
        expr: increase(focus_steps_total[30m]) == 0 or changes(focus_rollouts_finished{command="run"}[30m]) == 0
        for: 30m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} has made no progress for an hour. Check the trainer, focus_workers and focus_server_state."

      # The coordinator's value includes the waits of its workers. The job stops at run.outage_wait, by default 15m.
      - alert: FocusOutage
        expr: focus_outage_seconds{command!="work"} > 300
        labels: {severity: critical}
        annotations:
          summary: "Rollouts of {{ $labels.instance }} have waited 5 minutes for a server. The warning server-gone in its log names it."

      # Groups with equal rewards are dropped on purpose, so they do not count.
      - alert: FocusGroupsDropped
        expr: |
          sum without (reason) (rate(focus_groups_dropped_total{reason!="zero_spread"}[1h]))
            / rate(focus_group_staleness_count[1h]) > 0.25
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} loses more than one group for four that it delivers. See the reasons of focus_groups_dropped_total."

      - alert: FocusDiskFills
        expr: focus_warnings{code="disk-fills"} > 0
        labels: {severity: warning}
        annotations:
          summary: "The disk of {{ $labels.instance }} will be full. Its log says when. Free some room, or set output.max_mib."
