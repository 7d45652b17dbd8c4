package rundir

import (
	"encoding/json"

	"focus/rollout"
)

// UnreproducedName is the file that lists the solved conversations that were not used.
const UnreproducedName = "unreproduced.jsonl"

// Unreproduced adds a line to the file of that name. Call it from the goroutine that writes the groups.
func (f *Files) Unreproduced(t rollout.Task, reason string) error {
	return json.NewEncoder(f.unreproduced).Encode(struct {
		Task   rollout.TaskID `json:"task_id"`
		Source string         `json:"source,omitempty"`
		Reason string         `json:"reason"`
	}{t.ID, t.Source, reason})
}
