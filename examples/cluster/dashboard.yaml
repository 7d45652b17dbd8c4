# The queries for the panels of a dashboard, as recording rules. Add this file to `rule_files` of Prometheus, and plot
# each name. docs/reference/metrics.md lists all metrics.
groups:
  - name: focus-dashboard
    rules:
      - record: focus:reward:mean15m
        expr: |
          (rate(focus_reward_positive_total[15m]) - rate(focus_reward_negative_total[15m]))
            / rate(focus_rollouts_scored_total[15m])

      - record: focus:generated_tokens:rate15m
        expr: rate(focus_generated_tokens_total[15m])

      - record: focus:steps:increase1h
        expr: increase(focus_steps_total[1h])

      - record: focus:staleness:mean15m
        expr: rate(focus_group_staleness_sum[15m]) / rate(focus_group_staleness_count[15m])

      # The share of its time in which the trainer waits for rollouts.
      - record: focus:trainer_wait:ratio15m
        expr: rate(focus_trainer_wait_seconds_total[15m])
