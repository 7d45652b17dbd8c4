package dataset

import (
	"encoding/json"

	gojson "github.com/goccy/go-json"

	"focus/rollout"
)

// Reasons why a row must not be trained on.
const (
	// InvalidFailed: the infrastructure failed, or the job was stopped.
	InvalidFailed = "failed"
	// InvalidProbe: the rollout only estimates a value.
	InvalidProbe = "value-probe"
	// InvalidInexact: the recorded ids of a turn may differ from the sampled
	// ones.
	InvalidInexact = "inexact"
	// InvalidUnscored: the policy gave no logprobs for a turn.
	InvalidUnscored = "no-logprobs"
	// InvalidPruned: the search left the rollout out.
	InvalidPruned = "pruned"
	// InvalidZeroSpread: all rollouts of the task have the same reward, and the
	// estimator drops such tasks.
	InvalidZeroSpread = "zero-spread"
	// InvalidOverlong: the rollout was cut off, and the estimator masks such
	// rollouts.
	InvalidOverlong = "overlong"
	// InvalidMasked: the user's estimator has masked the whole rollout.
	InvalidMasked = "masked"
	// InvalidCreditFailed: the user's estimator has failed on the group.
	InvalidCreditFailed = "credit-failed"
	// InvalidPictureToken: the policy sampled a token that only a picture may have.
	InvalidPictureToken = "picture-token"
)

// Unused reports whether the row is a reply that an agent program did not use, or one of a model name that
// is not trained. Such a row is not valid, and says nothing about the other rows of its rollout.
func (s *Sample) Unused() bool {
	why := rollout.UnusedReason(s.Info.Invalid)
	return why == rollout.UnusedSuperseded || why == rollout.UnusedUndelivered || why == rollout.UnusedUntrained
}

// isUntrainedFold reports whether the row has notes that are not trained.
func (s *Sample) isUntrainedFold() bool {
	return s.Unused() && len(s.Info.Turns) > 0 && s.Info.Turns[0].Fold != nil
}

// Info is the column `info`, as JSON.
type Info struct {
	Task TaskInfo `json:"task"`
	// Branch is the name of the rollout in its search tree.
	Branch string `json:"branch,omitempty"`
	// RewoundTo is set in a branch that begins before the mistake of a failed rollout. It is the number of
	// replies that the branch has kept.
	RewoundTo *int `json:"rewound_to,omitempty"`
	// Hinted says that a search has given text or messages to the rollout, or to a branch that it continues.
	Hinted bool `json:"hinted,omitempty"`
	// LogprobMode says what logprobs are: raw, processed, tempered or mixed.
	LogprobMode rollout.LogprobMode `json:"logprob_mode"`
	// Invalid says why the row is not valid. It is empty if the row is valid.
	Invalid string `json:"invalid,omitempty"`
	// Unfinished says that the agent of the row was still at work when the rollout ended.
	Unfinished bool `json:"unfinished,omitempty"`
	// ZeroSpread says that all scored rollouts of the group have the same
	// return, so there is nothing to learn from them, or that the filter dropped them.
	ZeroSpread bool `json:"zero_spread,omitempty"`
	// Estimate is what a value model in Python has said of the finished rollout.
	Estimate *float64 `json:"estimate,omitempty"`
	// EstimatedReward takes the place of the reward in a mean, if the rollout has met a lot of its search. What it has
	// earned after a lot is multiplied by the weight of that lot.
	EstimatedReward *float64 `json:"estimated_reward,omitempty"`
	// Lots has the lots that the rollout has survived, in their order.
	Lots []LotInfo `json:"lots,omitempty"`
	// CreditState is the JSON of what the search and a credit in Python keep for the task after this group. Only its
	// first row has it.
	CreditState string `json:"credit_state,omitempty"`
	// SharedAdditions has what the search has added to the numbers that all tasks share, in order. Only the first row of
	// a group has it.
	SharedAdditions []SharedAddition `json:"shared_additions,omitempty"`
	// Failure is set if something failed and ended the rollout.
	Failure *FailureInfo `json:"failure,omitempty"`
	// Rewards are those of the job. It is empty if only the environment gives rewards.
	Rewards []RewardInfo `json:"rewards,omitempty"`
	// Hack is set if the environment or a reward has caught a reward hack.
	Hack *rollout.Hack `json:"hack,omitempty"`
	// Agent is the name of the row's agent, also of the main one. It is set if the group has several names, or
	// scores for its agents.
	Agent string `json:"agent,omitempty"`
	// AgentRewards has the reward of each agent of the rollout, if the group has scores for its agents. The reward
	// columns and Rewards are then those of the row's agent, and RolloutReward is that of the whole rollout.
	AgentRewards  map[string]*float64 `json:"agent_rewards,omitempty"`
	RolloutReward *float64            `json:"rollout_reward,omitempty"`
	// Turns has one entry for each turn of the row, in order.
	Turns []TurnInfo `json:"turns"`
	// Volatile can differ between two equal runs. The digest leaves it out.
	Volatile *VolatileInfo `json:"volatile,omitempty"`
}

// SharedAddition changes a number that the searches of all tasks share: its value becomes Keep × value + Amount.
type SharedAddition struct {
	Name   string  `json:"name"`
	Amount float64 `json:"amount"`
	Keep   float64 `json:"keep"`
}

// LogprobsMixed is the mode of a row whose turns have different modes.
const LogprobsMixed rollout.LogprobMode = "mixed"

// TaskInfo describes the task, so that a reader needs no other file.
type TaskInfo struct {
	Family string          `json:"family,omitempty"`
	Index  int             `json:"index"`
	Seed   int64           `json:"seed"`
	Truth  json.RawMessage `json:"truth,omitempty"`
	Meta   json.RawMessage `json:"meta,omitempty"`
	// Source is the name of the task's source in a mixture. Draw counts how often the task was
	// given out before.
	Source string `json:"source,omitempty"`
	Draw   int    `json:"draw,omitempty"`
	// TemplateKwargs has the variables that the row and its source have given the chat template.
	TemplateKwargs json.RawMessage `json:"chat_template_kwargs,omitempty"`
	// Large has the path of each value that is stored once, and has a reference in its place: ["truth"], or
	// ["meta", COLUMN]. It is nil in the rows that a [Run] returns, and must be nil in those for a [Writer].
	Large [][]string `json:"large,omitempty"`
}

// FailureInfo is a failure without the server's message.
type FailureInfo struct {
	Class rollout.FailureClass `json:"class"`
	Cause string               `json:"cause"`
}

// VolatileInfo has messages of servers, with names, ports and durations.
type VolatileInfo struct {
	FailureDetail string `json:"failure_detail,omitempty"`
	// EnvFailure is set if the environment's own code has failed, and FailureDetail is then its message. Only the last
	// row of a rollout has it.
	EnvFailure *FailureInfo `json:"env_failure,omitempty"`
	// RewardFailures has the messages of the rewards that broke, by their names.
	RewardFailures map[string]string `json:"reward_failures,omitempty"`
	// Report is the output of the tests of a terminal task or a code task. Only the last row of a rollout has it.
	Report string `json:"report,omitempty"`
	// Output is what an agent program has printed or returned. Only the last row of a rollout has it.
	Output string `json:"output,omitempty"`
	// ApartAt is the first node of the branch that RewoundTo describes. Only the last row of a rollout has it.
	ApartAt int32 `json:"apart_at,omitempty"`
	// HintedAt is the first node of the branch below a hint. Only the last row of a rollout has it.
	HintedAt int32 `json:"hinted_at,omitempty"`
	// SubAgent says that the row is a manager's question with tools, or from a tool, that has changed no context.
	SubAgent bool `json:"sub_agent,omitempty"`
	// Returned says that the search has returned this rollout as its answer. Only its last row has it.
	Returned bool `json:"returned,omitempty"`
	// Metrics has the last value of each metric of the environment. Only the last row of a rollout has it.
	Metrics rollout.Metrics `json:"metrics,omitempty"`
	// Diffs show how the turns of the row have changed the files of a sandbox.
	Diffs []DiffInfo `json:"diffs,omitempty"`
	// Fold is the conversation of an accepted fold of a context manager.
	Fold *FoldMessages `json:"fold,omitempty"`
	// Replies has the result of [Sample.ReplyPositions], if that does not follow from the row.
	Replies []int `json:"replies,omitempty"`
	// ReplyBegun says that an earlier row has the beginning of this row's first reply. ReplyGoesOn says that a later
	// row has the end of its last one. A context manager has then acted inside that reply.
	ReplyBegun  bool `json:"reply_begun,omitempty"`
	ReplyGoesOn bool `json:"reply_goes_on,omitempty"`
	// Episode has the pieces of [Sample.Episode]. Only the last row of a rollout has it.
	Episode []EpisodePiece `json:"episode,omitempty"`
	// Outline is what Python reads as the rollout's Episode. Only the last row of a rollout has it.
	Outline json.RawMessage `json:"outline,omitempty"`
	// Rewrites has the rewrites of the context that follow a turn of this row, in order.
	Rewrites []RewriteInfo `json:"rewrites,omitempty"`
	// ToolChanges counts how often the environment had changed its tools before the last turn of this row. Each
	// change has begun a context version, and is no fold.
	ToolChanges int `json:"tool_changes,omitempty"`
	// Earned has, for each turn of the row, the part of `return` that had counted before it. Its last number also holds
	// for all later turns. Rows of releases before 0.9.0 lack it.
	Earned []float64 `json:"earned,omitempty"`
}

// DiffInfo is the change of one file.
type DiffInfo struct {
	// Turn is an index of [Info].Turns. It is −1 for an agent program, whose diffs cover the whole rollout.
	Turn int `json:"turn"`
	rollout.FileDiff
}

// TurnInfo is one turn of a row.
type TurnInfo struct {
	// Node and Turn identify the turn within its tree: the node at the end of
	// its edge, and its position on that edge, from 0.
	Node int32 `json:"node"`
	Turn int   `json:"turn"`
	// At is the position of the first sampled token, and N the number of sampled
	// tokens.
	At int `json:"at"`
	N  int `json:"n"`
	// Prefix is a hash of the tokens that were sent: the first 32 hex digits of
	// their SHA-256, as little-endian int32. The tokens of the row before At
	// must have the same hash. With pictures, it is that of [rollout.Tokens.Sum].
	Prefix    string         `json:"prefix"`
	Seed      int64          `json:"seed"`
	MaxTokens int            `json:"max_tokens"`
	Sampling  *Sampling      `json:"law,omitempty"`
	Finish    rollout.Finish `json:"finish"`
	// Matched is the stop id that ended the reply, or −1.
	Matched rollout.TokenID `json:"matched"`
	// LogprobMode is set only if that of the row is mixed.
	LogprobMode rollout.LogprobMode `json:"logprob_mode,omitempty"`
	Inexact     bool                `json:"inexact,omitempty"`
	// Looped says that agent.max_repeated_tokens has cut the reply.
	Looped bool `json:"looped,omitempty"`

	// Status and Attempts are the result of the parser.
	Status   rollout.ParseStatus `json:"status,omitempty"`
	Attempts []AttemptInfo       `json:"attempts,omitempty"`

	// The fields from Action to Files say what the environment did. Fold turns
	// do not have them.
	Action    rollout.ActionKind `json:"action,omitempty"`
	ToolCalls int                `json:"tool_calls,omitempty"`
	Reward    *float64           `json:"reward,omitempty"`
	Outcome   *float64           `json:"outcome,omitempty"`
	Failure   *FailureInfo       `json:"failure,omitempty"`
	Files     *rollout.Files     `json:"files,omitempty"`

	// Fold is set only on fold turns.
	Fold *FoldInfo `json:"fold,omitempty"`
}

// AttemptInfo is one attempt of the policy to call a tool. Start and End count
// from the first sampled token of the turn.
type AttemptInfo struct {
	Status rollout.ParseStatus `json:"status"`
	Name   string              `json:"name,omitempty"`
	Start  int                 `json:"start"`
	End    int                 `json:"end"`
	Reason string              `json:"reason,omitempty"`
	// Accepted has the deviations from the format that the parser accepted.
	Accepted []rollout.Leniency `json:"accepted,omitempty"`
}

// FoldInfo is the result of a fold turn.
type FoldInfo struct {
	Accepted bool    `json:"accepted"`
	Issue    string  `json:"issue,omitempty"`
	Penalty  float64 `json:"penalty,omitempty"`
	// Replaced is the half-open range of messages that an accepted fold
	// replaced. It counts in the conversation before the fold.
	Replaced *[2]int `json:"replaced,omitempty"`
}

// marshal writes compact JSON, with keys in the order of the struct and without
// HTML escapes.
func marshal(v any) ([]byte, error) {
	return gojson.MarshalWithOption(v, gojson.DisableHTMLEscape())
}

// steady returns the info without Volatile.
func (i Info) steady() Info {
	i.Volatile = nil
	return i
}
