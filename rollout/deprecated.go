package rollout

// This file keeps names of earlier releases. See docs/upgrading.md.

// Deprecated: No rollout ends with this reason. See [StopFailed] and [StopTimeLimit].
const StopTaskFailed StopReason = "task_failed"
