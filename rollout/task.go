package rollout

import (
	"encoding/json"
	"strconv"
)

// Task is one problem that rollouts try to solve.
type Task struct {
	ID TaskID
	// Family is the bundled task family or the data set that the task comes from.
	Family string
	// Index is the row within the data set, from 0.
	Index int
	// Origin is where the task was read, such as tasks.jsonl:7. Only error
	// messages use it.
	Origin string
	// Seed is the environment's source of randomness for this task.
	Seed int64
	// Messages is the first conversation of a task that was read from a file. It
	// is empty when the environment writes it in Reset.
	Messages []Message
	// Truth is what the environment needs to score the task, as JSON.
	Truth json.RawMessage
	// Meta has all other fields of the task, as a JSON object.
	Meta json.RawMessage
	// Row is the whole row of a task that was read from a file, as a JSON object
	// with the names of the file. Rewards and environments of users read it.
	Row json.RawMessage
	// Tools are the tools that the row declares. Only an environment with
	// env.Abilities.RowTools shows them to the model.
	Tools []ToolSchema
	// Original is set for a task from a file. Read it with [Task.OriginalTruth],
	// [Task.OriginalMeta] and [Task.OriginalRow].
	Original Original
	// Prefill is the beginning of the first reply, which the model continues. It is not trained.
	Prefill string
	// TemplateKwargs is empty, or a JSON object with variables that the chat template gets in each prompt of
	// this task. They take precedence over those of the policy. See policy.Abilities.ForTask.
	TemplateKwargs string `json:",omitempty"`
	// Solved is nil unless the task brings a solved conversation. It is no column, so only Go code can read it.
	Solved *Solved `json:"-"`
	// Source is the name of the task's source in a mixture, and empty without one.
	Source string
	// Draw counts how often the task was given out before, for example in earlier epochs.
	Draw int
}

// Key names one play of the task. The ids and seeds of its group come from it, so a task that
// comes again gets new samples. It is the ID for the first draw of a task without a source.
func (t Task) Key() TaskID {
	if t.Source == "" && t.Draw == 0 {
		return t.ID
	}
	return TaskID(DeriveID("draw", t.Source, string(t.ID), strconv.Itoa(t.Draw)))
}

// Workspace is the part of a rollout that can change: files, notes, a sandbox.
// Package env has more interfaces that a workspace may implement.
type Workspace interface {
	// Fork copies the workspace. Neither copy sees what is written to the other.
	Fork() (Workspace, error)
	// Close releases the workspace.
	Close() error
}
