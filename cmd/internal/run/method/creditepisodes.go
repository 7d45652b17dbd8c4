package method

import (
	"encoding/json"

	"focus/internal/outline"
	"focus/rollout"
	"focus/search"
)

// creditEpisodes is what method_credit.py gets. It is also the [outline.Form] of its rollouts, which share most of
// their messages and segments in a tree.
type creditEpisodes struct {
	Rehearsal   bool            `json:"rehearsal"`
	Row         json.RawMessage `json:"row"`
	Truth       json.RawMessage `json:"truth"`
	TruthColumn string          `json:"truth_column,omitempty"`
	State       json.RawMessage `json:"state,omitempty"`
	Nodes       []creditNode    `json:"nodes"`
	Rollouts    []creditEpisode `json:"rollouts"`
	// Messages has the JSON of each message.
	Messages textTable       `json:"messages"`
	Segments []placedSegment `json:"segments"`
	// Earlier is set if the run has [Job].Legacy.EstimatorGetsJSON. It has the messages as that run's release spelled them.
	Earlier *creditInput `json:"earlier,omitempty"`

	// segmentAt has the position of each turn in Segments.
	segmentAt map[*rollout.Turn]int
}

type creditEpisode struct {
	creditResult
	outline.Ended
}

// placedSegment is a segment with the first node after it.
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

// Segment refers to a turn that addSegment has got.
func (e *creditEpisodes) Segment(t *rollout.Turn) outline.Segment {
	return outline.Segment{Turn: e.segmentAt[t]}
}

// Pieces refers to Messages, and adds those that it lacks.
func (e *creditEpisodes) Pieces(messages []rollout.Message) []outline.Piece {
	pieces := []outline.Piece{}
	for _, m := range messages {
		text, _ := json.Marshal(outline.Literal(m).Message) // it has only texts and whole numbers
		at := int(e.Messages.addText(string(text)))
		if last := len(pieces) - 1; last >= 0 && pieces[last].End == at {
			pieces[last].End++
		} else {
			pieces = append(pieces, outline.Piece{Start: at, End: at + 1})
		}
	}
	return pieces
}

// addMadeUp adds a rollout of a rehearsal, in which each reply has one observation. Its conversation ends before the last one.
func (e *creditEpisodes) addMadeUp(r *creditRollout, messages []rollout.Message) {
	o := &outline.Outline{Messages: e.Pieces(messages), Prompt: r.Prompt, Answer: len(messages) - 2, Aside: 1}
	for i, turn := range r.Turns {
		segment := turn.Segments[0]
		logprobs := make([]float32, segment.Tokens)
		for k := range logprobs {
			logprobs[k] = -1 / float32(k+1)
		}
		o.Turns = append(o.Turns, outline.Turn{At: r.Prompt + 2*i, Observations: 1, Reward: turn.Reward, Segments: []outline.Segment{{Turn: len(e.Segments)}}})
		o.Tokens += segment.Tokens
		e.Segments = append(e.Segments, placedSegment{outline.Segment{Tokens: segment.Tokens, Logprobs: outline.Packed(logprobs)}, segment.Node})
	}
	e.Rollouts = append(e.Rollouts, creditEpisode{r.creditResult, outline.Ended{Outline: o, Stop: rollout.StopEnvDone}})
}
