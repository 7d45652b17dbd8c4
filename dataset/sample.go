package dataset

import (
	"encoding/json"
	"strconv"

	"focus/rollout"
)

// Kind says what the turns of a row did.
type Kind string

const (
	// KindTask: they worked on the task. The row can end with the turns of a fold in place; see [Span].Tag.
	KindTask Kind = "task"
	// KindFold: they folded the context.
	KindFold Kind = "fold"
	// KindProbe: they belong to a rollout that only estimates a value. It is
	// never trained.
	KindProbe Kind = "value-probe"
)

// Sampling has the sampling parameters.
type Sampling struct {
	Temperature float64 `json:"temperature"`
	TopP        float64 `json:"top_p"`
	TopK        int32   `json:"top_k"`
	MinP        float64 `json:"min_p"`
}

// Span is a part of a row with one kind, one turn and one policy version. It
// ends where the next one starts.
type Span struct {
	// Start is the position of its first token in the row.
	Start int32 `json:"start"`
	// Node is the tree node whose edge has the turn. For a generated span it is
	// the turn that sampled it, for others the turn that it was sent to.
	Node int32             `json:"node"`
	Kind rollout.PieceKind `json:"kind"`
	Tag  rollout.Tag       `json:"tag"`
	// Version is empty if nothing was sampled.
	Version        rollout.PolicyVersion `json:"version"`
	ContextVersion int32                 `json:"context_version"`
}

// Sample is one row of `samples`: one region of a rollout. Its JSON has the
// same keys as the columns, except that the columns of spans and of sampling
// parameters are grouped.
type Sample struct {
	SampleID  rollout.SampleID  `json:"sample_id"`
	RolloutID rollout.RolloutID `json:"rollout_id"`
	GroupID   rollout.GroupID   `json:"group_id"`
	TaskID    rollout.TaskID    `json:"task_id"`
	TreeID    rollout.TreeID    `json:"tree_id"`
	// Attempt is the number of tries of this rollout, from 1.
	Attempt int32 `json:"attempt"`
	// Row is the position among the rows of the rollout, from 0.
	Row       int32 `json:"row"`
	IsLastRow bool  `json:"is_last_row"`
	Kind      Kind  `json:"kind"`
	// Branch has the node ids from the root to the leaf.
	Branch []int32 `json:"branch"`

	// TokenIDs has exactly the tokens that the model saw and sampled. The lists
	// below have the same length.
	TokenIDs    []rollout.TokenID `json:"token_ids"`
	SampledMask []int8            `json:"sampled_mask"`
	// LossMask is 1 if the token was sampled and this row owns its turn.
	LossMask []int8 `json:"loss_mask"`
	// Logprobs has the logprob of each sampled token, and 0 for others.
	Logprobs []float32 `json:"logprobs"`
	// AnchorLogprobs has the logprobs of the same tokens under the sampling
	// parameters of the run. exp(AnchorLogprobs - Logprobs) is the importance
	// ratio. Nil if all tokens of the row were sampled with these parameters.
	AnchorLogprobs []float32 `json:"anchor_logprobs"`
	// Advantages and Weights have a number for every sampled token, owned or
	// not, and 0 for others. They are nil if there is no credit.
	Advantages []float32 `json:"advantages"`
	Weights    []float32 `json:"weights"`
	// PromptLen is the position of the first sampled token, or the length of the
	// row if there is none.
	PromptLen int32  `json:"prompt_len"`
	Spans     []Span `json:"spans"`

	// Reward and its parts belong to the whole rollout, or to the row's agent if
	// [Info.AgentRewards] is set. Nil means that there is no score.
	Reward        *float64 `json:"reward"`
	RewardOutcome *float64 `json:"reward_outcome"`
	RewardStep    *float64 `json:"reward_step"`
	// Return is the reward plus the penalties for folds.
	Return *float64 `json:"return"`
	// StopReason says why the rollout ended.
	StopReason rollout.StopReason `json:"stop_reason"`
	Truncated  bool               `json:"truncated"`
	// Exact is false if the recorded ids may differ from those that the model
	// saw or sampled.
	Exact           bool `json:"exact"`
	OutcomeAdaptive bool `json:"outcome_adaptive"`
	// Valid is false if the row must not be trained on. [Info.Invalid] says why.
	Valid bool `json:"valid"`
	// TrainedRollouts is the number of rollouts of the task that have advantages in valid
	// rows. It is -1 in files of formats 1 and 2, which do not have it.
	TrainedRollouts int32 `json:"trained_rollouts"`

	// Sampling is nil if the turns of the row had different sampling parameters.
	// Then each entry of [Info.Turns] has its own.
	Sampling *Sampling `json:"law"`
	// Seed of the first turn. [Info.Turns] has the others.
	Seed int64 `json:"seed"`

	// Messages is the conversation that TokenIDs were rendered from, and Tools are the
	// tools that the model had, both as JSON for chat templates. Messages is nil if it is no
	// longer known. Tools is nil if there were none, if Messages is nil, and in files of
	// formats 1 and 2. A fold in place at the end of the row is not in Messages; see [Sample.WithFoldMessages].
	Messages json.RawMessage `json:"messages"`
	Tools    json.RawMessage `json:"tools"`
	Info     Info            `json:"info"`

	// Agent names who took the turns, if the rollout has several agents. It is empty for the main one,
	// unless the agents have their own scores.
	Agent string `json:"agent"`
	// GivenTurns is how many turns of the rollout were given and not sampled. They are part of the prompt.
	GivenTurns int32 `json:"given_turns"`
	// Arrays has the further values for each token. Read one with [rollout.Arrays.Whole]. In the files,
	// the teacher's logprobs have a column of their own.
	Arrays rollout.Arrays `json:"arrays,omitempty"`
	// Pictures has the pictures among TokenIDs, in order. Two pictures of one size have the same ids, so compare
	// rows with [Sample.Tokens].
	Pictures []PictureSpan `json:"pictures,omitempty"`

	// infoText is the info column of a row that was read. If task is set, it is only the part after the task.
	infoText string
	task     *storedTask
	// source has the bytes of the pictures; nil if there are none, or if the row was sent by another process.
	source pictureSource
	// marks has the mark of each picture of a row that was built.
	marks [][]rollout.TokenID
}

// Len returns the number of tokens.
func (s *Sample) Len() int { return len(s.TokenIDs) }

// Advantage returns the mean advantage of the tokens of a turn. They differ only with a teacher.
func (s *Sample) Advantage(t TurnInfo) float32 {
	sum := 0.0
	for _, a := range s.Advantages[t.At : t.At+t.N] {
		sum += float64(a)
	}
	return float32(sum / float64(max(1, t.N)))
}

// ReplyGoesOn reports whether turn k of the row is a segment whose reply goes on, in this row or a later one.
func (s *Sample) ReplyGoesOn(k int) bool {
	turns := s.Info.Turns
	if v := s.Info.Volatile; v != nil && v.ReplyGoesOn && k == len(turns)-1 {
		return true
	}
	if k+1 >= len(turns) {
		return false
	}
	// Ids that a context manager has appended stand between two segments. The row then stores the messages of its turns.
	if v := s.Info.Volatile; v != nil && k+1 < len(v.Replies) && turns[k].Action == rollout.ActionTokenChunk {
		return v.Replies[k] == v.Replies[k+1]
	}
	return turns[k].N > 0 && turns[k+1].At == turns[k].At+turns[k].N
}

// SpanEnd returns the end of span i.
func (s *Sample) SpanEnd(i int) int32 {
	if i+1 < len(s.Spans) {
		return s.Spans[i+1].Start
	}
	return int32(len(s.TokenIDs))
}

// bytes estimates the size of the row in a batch.
func (s *Sample) bytes(info infoJSON) int {
	perToken := 4 + 1 + 1 + 4
	if s.AnchorLogprobs != nil {
		perToken += 4
	}
	if s.Advantages != nil {
		perToken += 4
	}
	if s.Weights != nil {
		perToken += 4
	}
	fixed := 256 + len(s.SampleID) + len(s.RolloutID) + len(s.GroupID) + len(s.TaskID) + len(s.TreeID)
	return fixed + perToken*len(s.TokenIDs) + 48*len(s.Spans) + 4*len(s.Branch) + len(s.Messages) + len(s.Tools) + info.len() + len(s.Agent) + s.arrayBytes() +
		pictureBytes*len(s.Pictures)
}

// sampleID returns the id of a row.
func sampleID(r rollout.RolloutID, row int) rollout.SampleID {
	return rollout.SampleID(rollout.DeriveID("sample", string(r), strconv.Itoa(row)))
}
