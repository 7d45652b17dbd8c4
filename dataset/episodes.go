package dataset

import (
	"errors"
	"fmt"
	"iter"

	"focus/rollout"
)

// Episode is what happened in a stored rollout, whatever the model could still see of it. It has the values of
// Python's type Episode. Truth, Row, Extras and the arguments of calls are decoded JSON, in which each number is a
// [encoding/json.Number].
type Episode struct {
	RolloutID rollout.RolloutID
	GroupID   rollout.GroupID
	TaskID    rollout.TaskID
	// Row has the columns of the task, and Truth is its ground truth, or nil.
	Row   map[string]any
	Truth any
	// Messages is the whole conversation, which begins with Prompt. For an agent program, it is the main agent's
	// conversation.
	Messages []rollout.Message
	// Prompt has the messages before the first sampled reply.
	Prompt []rollout.Message
	// Turns has the replies of all agents in the order of time, without the replies that folds have sampled.
	Turns []Turn
	// Answer is the last reply, without its reasoning and its calls.
	Answer string
	// Output is what an agent program has printed or returned.
	Output string
	// Notes are the summaries that the model has written and that were kept. Folds counts the compactions.
	Notes []string
	Folds int
	// Tokens counts the sampled tokens, including the tokens of notes and of other replies to a context manager.
	Tokens int
	// QuestionTokens has the sampled tokens of each question of a context manager. Questions share a list if the main
	// agent has sampled nothing between them.
	QuestionTokens [][]int
	// Reward is nil if the rollout has none.
	Reward *float64
	// Rewards has the value of each reward of the job by its name, without its weight. Extras has what each reward has
	// returned beside its value.
	Rewards map[string]*float64
	Extras  map[string]any
	// Value is the value model's estimate for the finished rollout, or nil.
	Value      *float64
	StopReason rollout.StopReason
	// Truncated says that a limit has ended the rollout or cut one of its replies.
	Truncated bool
	// Hinted says that a search has given text or messages to the rollout.
	Hinted bool
	// Branch has the nodes of the tree from the root to the end of the rollout.
	Branch []int32
}

// Turn is one whole reply of the model in an [Episode], with the observations after it.
type Turn struct {
	// Message is the reply, and Observations are what the model was told after it.
	Message      rollout.Message
	Observations []rollout.Message
	// Calls has the tool calls of the reply, with their results.
	Calls []Call
	// Text is what the policy has sampled, with reasoning and tool calls, and without special tokens. Given is the
	// text of the reply that was not sampled.
	Text, Given string
	// Agent is the name of the agent of an agent program that has replied. Delegated says that a sub-agent of a context
	// manager has replied.
	Agent     string
	Delegated bool
	// Reward is the environment's reward for this turn.
	Reward float64
	// PromptTokens is the length of the prompt with which the reply was requested, or its first segment. It is 0 for a
	// reply that was not sampled.
	PromptTokens int
	// Tokens counts the sampled tokens. Logprobs has one number for each token, or is nil if the policy gave none.
	Tokens   int
	Logprobs []float32
	// Segments has one entry for each request that has sampled a part of the reply.
	Segments []Segment
}

// Segment is the part of a [Turn] that one request has sampled.
type Segment struct {
	Text   string
	Tokens int
	// Node is the first node of the tree after the segment.
	Node int32
}

// Call is a call of a tool in a [Turn].
type Call struct {
	Name string
	// Arguments is empty if the model has written no JSON object.
	Arguments map[string]any
	// Result is nil if no tool has answered the call.
	Result *rollout.Message
}

// ErrNoEpisode says that the rows of a rollout do not store its episode. That is the case for a release before 0.6.0,
// and for a [Tree] without Text.
var ErrNoEpisode = errors.New("the rows do not store the episode")

// Episodes iterates over the rollouts that have rows, in the order of the files. It leaves out probes, which only
// estimate a value. It holds the rows of one rollout at a time, and stops after an error, such as [ErrNoEpisode].
func (r *Run) Episodes() iter.Seq2[*Episode, error] {
	return func(yield func(*Episode, error) bool) {
		var reader episodeReader
		var rows []*Sample
		for row, err := range r.Samples() {
			if err != nil {
				yield(nil, err)
				return
			}
			rows = append(rows, row)
			if !row.IsLastRow {
				continue
			}
			// Read a probe too, although it is not returned, because it can hold the task's columns for its whole
			// group.
			e, err := reader.read(rows)
			if err != nil {
				yield(nil, fmt.Errorf("read the episode of rollout %s: %w", row.RolloutID, err))
				return
			}
			if row.Kind != KindProbe && !yield(e, nil) {
				return
			}
			rows = nil
		}
	}
}
