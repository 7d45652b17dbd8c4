package rundir

import (
	"focus/internal/replies"
	"focus/internal/tally"
)

// Progress is the state of a run at one moment. It includes the time and the groups from before the
// run was resumed.
type Progress struct {
	// Elapsed in seconds.
	Elapsed float64 `json:"elapsed_s"`
	// Tasks and Rollouts are the totals of the run, or 0 if they are not known.
	Tasks    int   `json:"tasks"`
	Rollouts int   `json:"rollouts_expected"`
	InFlight int64 `json:"in_flight"`
	tally.Tally
	// Rewrites counts the prompts in which the chat template changed earlier messages, since the
	// process started.
	Rewrites int64 `json:"history_rewrites"`
	// Dropped counts the groups that were cancelled after a stop. They are not written.
	Dropped int64 `json:"groups_dropped"`
	// Replies says where the replies came from since the process started.
	Replies replies.Counts `json:"replies"`
}
