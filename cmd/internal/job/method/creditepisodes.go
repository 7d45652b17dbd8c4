package method

import (
	"encoding/json"

	"focus/internal/turn/outline"
	"focus/rollout"
	"focus/search"
)

// creditEpisodes is the group that the Python worker gets for an estimator. It stores each message and segment once,
// because the rollouts of a tree share most of them. It implements [outline.Form].
type creditEpisodes struct {
	Rehearsal   bool            `json:"rehearsal"`
	Row         json.RawMessage `json:"row"`
	Truth       json.RawMessage `json:"truth"`
	TruthColumn string          `json:"truth_column,omitempty"`
	State       json.RawMessage `json:"state,omitempty"`
	Nodes       []creditNode    `json:"nodes"`
	Rollouts    []creditEpisode `json:"rollouts"`
	// Messages has the JSON of each distinct message of the group.
	Messages textTable       `json:"messages"`
	Segments []placedSegment `json:"segments"`

	// segmentAt has the position of each turn in Segments.
	segmentAt map[*rollout.Turn]int
}

type creditEpisode struct {
	creditResult
	outline.Ended
}

// placedSegment is a sampled segment of a reply, with the first node of the tree that follows the segment.
type placedSegment struct {
	outline.Segment
	Node search.NodeID `json:"node"`
}

func newCreditEpisodes(task *rollout.Task) *creditEpisodes {
	return &creditEpisodes{Row: rowOf(task), Truth: task.OriginalTruth(), TruthColumn: task.Original.TruthColumn, segmentAt: map[*rollout.Turn]int{}}
}

func (e *creditEpisodes) addSegment(t *rollout.Turn, node search.NodeID) {
	e.segmentAt[t] = len(e.Segments)
	e.Segments = append(e.Segments, placedSegment{outline.Whole{}.Segment(t), node})
}

// Segment returns a reference to the entry of a turn in Segments. The turn must have been passed to addSegment.
func (e *creditEpisodes) Segment(t *rollout.Turn) outline.Segment {
	return outline.Segment{Turn: e.segmentAt[t], PromptTokens: t.PrefixLen}
}

// Pieces returns the messages as ranges of the table Messages. It adds the messages that the table lacks.
func (e *creditEpisodes) Pieces(messages []rollout.Message) []outline.Piece {
	pieces := []outline.Piece{}
	for _, m := range messages {
		text, _ := json.Marshal(outline.Literal(m).Message) // a message has only texts and integers, so this cannot fail
		at := int(e.Messages.addText(string(text)))
		if last := len(pieces) - 1; last >= 0 && pieces[last].End == at {
			pieces[last].End++
		} else {
			pieces = append(pieces, outline.Piece{Start: at, End: at + 1})
		}
	}
	return pieces
}

// madeUpPromptTokens is the length of the first prompt of a made-up rollout. An estimator may divide by it.
const madeUpPromptTokens = 16

// addMadeUp adds a made-up rollout for the check at the start. Each reply has one observation, and the conversation
// ends before the last observation.
func (e *creditEpisodes) addMadeUp(r *creditRollout, messages []rollout.Message) {
	o := &outline.Outline{Messages: e.Pieces(messages), Prompt: r.Prompt, Answer: len(messages) - 2, Aside: 1}
	for i, turn := range r.Turns {
		segment := turn.Segments[0]
		logprobs := make([]float32, segment.Tokens)
		for k := range logprobs {
			logprobs[k] = -1 / float32(k+1)
		}
		reference := outline.Segment{Turn: len(e.Segments), PromptTokens: madeUpPromptTokens + o.Tokens}
		o.Turns = append(o.Turns, outline.Turn{At: r.Prompt + 2*i, Observations: 1, Reward: turn.Reward, Segments: []outline.Segment{reference}})
		o.Tokens += segment.Tokens
		e.Segments = append(e.Segments, placedSegment{outline.Segment{Tokens: segment.Tokens, Logprobs: outline.Packed(logprobs)}, segment.Node})
	}
	e.Rollouts = append(e.Rollouts, creditEpisode{r.creditResult, outline.Ended{Outline: o, Stop: rollout.StopEnvDone}})
}
