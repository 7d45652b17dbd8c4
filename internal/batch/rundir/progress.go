package rundir

import (
	"focus/internal/batch/tally"
	"focus/internal/client/downloads/requests"
	"focus/internal/resume/replies"
	"focus/policy"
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
	// Sampled counts the tokens that the policy has sampled in this process, including the tokens of unfinished
	// replies. It is 0 if the policy cannot tell, and is not stored.
	Sampled int64 `json:"-"`
	// Rewrites counts the prompts in which the chat template changed earlier messages, since the
	// process started.
	Rewrites int64 `json:"history_rewrites"`
	// Dropped counts the groups that were cancelled after a stop or lost to an outage. They are not written.
	Dropped int64 `json:"groups_dropped"`
	// Skipped counts the tasks that were left out.
	Skipped int `json:"tasks_skipped,omitempty"`
	// Rested counts the tasks that were left out of an epoch, because they had no spread in an earlier one.
	Rested int `json:"tasks_rested,omitempty"`
	// Waiting counts the rollouts that wait for a server that is gone. Waited is the longest of these
	// waits, in seconds.
	Waiting int     `json:"waiting_for_server,omitempty"`
	Waited  float64 `json:"waited_s,omitempty"`
	// Bound says what kept the job from being faster since the process started.
	Bound tally.Bound `json:"bound,omitzero"`
	// Servers are the policy's servers, with their counts since the process started.
	Servers []policy.Server `json:"servers,omitempty"`
	// Workers play the tasks of a run on many machines.
	Workers []Worker `json:"workers,omitempty"`
	// Replies says where the replies came from since the process started.
	Replies replies.Counts `json:"replies"`
	// Downloads has the requests of sandboxes since the process started, by host.
	Downloads requests.Counts `json:"downloads,omitempty"`
}
