package reward

import (
	"context"
	"encoding/json"
	"slices"

	"focus/rollout"
)

// Reward scores rollouts. Name and Score are required. Score is safe for concurrent use.
type Reward struct {
	// Name is the name of this reward in the rows and in the summary, unless the job
	// gives another one.
	Name string
	// Score returns one score for each sample. The samples of a call belong to one task; see
	// docs/reference/rewards.md for when a call has all rollouts of the task.
	Score func(ctx context.Context, samples []Sample) []Score
	// Check returns an error when the reward cannot score the replies to these tasks, for
	// example because a row has no correct answer; nil if it can score all. The job passes all
	// its tasks before it plays the first one.
	Check func([]rollout.Task) error
	// CheckSolution tries the reference solution of a task, for `focus tasks --check`. It returns an error
	// unless the solution gets 1 and an empty reply gets 0. found is false if there is no solution. It can be nil.
	CheckSolution func(ctx context.Context, task rollout.Task) (found bool, err error)
	// CheckHacks plays known reward hacks, for `focus tasks --check --hacks`. It returns an error if one gets a
	// reward. played is false if none fits the task. It can be nil.
	CheckHacks func(ctx context.Context, task rollout.Task) (played bool, err error)
	// MaxTokens is the default of agent.max_tokens, for a reward that needs long replies. The largest default
	// of a job's environment and rewards counts. 0 leaves that of the agent.
	MaxTokens int
	// CodeTasks says that the rows are programming problems, as in HumanEval, MBPP, APPS or LiveCodeBench. Their
	// columns are then known, and the prompt asks for Python code in the form that the tests call.
	CodeTasks bool
	// ReadsReply says that the reward looks for the answer of an agent program in the main conversation, and not in its
	// output or by the names of its agents.
	ReadsReply bool
	// NoMistakeTurn says that no score names the turn of a mistake; see [Score].Extra. The search rewind and the
	// estimator mistake are then refused before the start, unless another part of the job can name one. [Func], [Env] and
	// the rewards that compare answers set it. Clear it if you wrap their Score to name a turn.
	NoMistakeTurn bool
	// Compares says that a score may depend on the other samples of its call. A search in Python that reads rewards
	// is then refused, and the job warns if a call has only one sample.
	Compares bool
	// ComparesAssumed says that Compares is set only because the convention of the function always passes a list, as
	// TRL's does. A whole group with one rollout is then no reason for a warning.
	ComparesAssumed bool
	// NoText says that Score reads none of Text, PromptTokens and Tokens. If all rewards of a job say so, these
	// are not built, which saves decoding each rollout.
	NoText bool
	// NoTokens says the same of PromptTokens and Tokens alone, which then take no memory while the rewards work.
	NoTokens bool
	// Input returns the text of a sample that Score reads, such as [Sample.Answer]. The job shows it if all of the
	// first groups get the same value. It must follow [Sample].Chosen. If it is nil, the job refuses the key `text`.
	Input func(Sample) string
	// Called says for people which function is called, and how; empty if there is no choice.
	Called string
	// Code has the SHA-256 of the user's files that the reward runs, by their paths. A run is not
	// resumed after one of them has changed.
	Code map[string]string
	// Close releases what the reward holds; nil if it holds nothing.
	Close func() error
	// ReadsEnv says that Score reads the reward of the environment, or the state that it comes from. If no reward of
	// a job says so, the job warns that the reward of its environment does not count.
	ReadsEnv bool
	// IsOutcome says that Score only passes on the reward of the environment, as [Env] does. It then needs no value for
	// a rollout that the environment has dropped, or that a limit has ended and another reward has scored.
	IsOutcome bool
	// ReadsColumn reports whether Score reads a column of the rows, as in env.Abilities. It can be nil.
	ReadsColumn func(ctx context.Context, column string) (bool, error)
	// TakesEpisode says that Score reads [Sample].End.
	TakesEpisode bool
	// OfScript says that Score calls the reward functions of a script for TRL.
	OfScript bool
	// OtherForm scores a few samples of one task again, with messages in place of a text or the other way round. It
	// returns sentences that show both results, or "" unless they differ. The job calls it while all of the first
	// groups get the same value, and adds the result to that warning. It can be nil.
	OtherForm func(ctx context.Context, samples []Sample) string
}

// Sample is the episode of a rollout that has ended. It does not depend on what the model could still see.
type Sample struct {
	Task rollout.Task
	// Prompt is the first conversation, and Completion has all replies and observations after it.
	Prompt, Completion []rollout.Message
	// Notes are the summaries that the model has written in folds, from the first to the last.
	Notes []string
	// FirstTurn is the number of the first reply in Completion: 0, unless another agent has replied before it.
	FirstTurn int
	// Turns has the number of each reply in Completion. It is nil if no program has played.
	Turns []int
	// TurnAgents has the name of the agent for each number of a turn. It is nil if no program has played.
	TurnAgents []string
	// Text is everything after the first prompt: replies, tool results and what the chat
	// template writes between them, without special tokens.
	Text string
	// PromptTokens are the ids of the first prompt, and Tokens those of Text, with special
	// tokens.
	PromptTokens, Tokens []rollout.TokenID
	// Single says that no rollout of the task can have more than one reply, or a tool call.
	Single bool
	// EnvHasTools says that the environment offers tools. Those of the row are in Task.
	EnvHasTools bool
	// MultiTurn says that the environment or program can answer a reply, even if this rollout has ended with its first one.
	MultiTurn bool
	// Chosen is the text that the reward's key `text` asks for, and nil without that key.
	Chosen *string
	// Stop says why the rollout ended.
	Stop rollout.StopReason
	// Truncated says that a limit ended the rollout or cut one of its replies.
	Truncated bool
	// Outcome is the sum of the environment's own rewards; nil if it gave none.
	Outcome *float64
	// Output is what an agent program has printed or returned. It is nil if no program has played.
	Output *string
	// Session names the environment's session; see [rollout.Transition].
	Session string
	// Seed is the reward's source of randomness for this sample.
	Seed int64
	// Agents has the messages of each agent of a program, by its name. Several conversations of one agent follow
	// each other. It is nil if no program has played the rollout.
	Agents map[string][]rollout.Message
	// AgentOutcomes is what the program itself has given to each agent, or nil.
	AgentOutcomes rollout.AgentScores
	// End is the ended rollout, whose Episode method gives the typed replies. It is nil unless a reward of the job
	// sets [Reward].TakesEpisode.
	End *rollout.State `json:"-"`
}

// Answer returns the text of the model's last message, without its reasoning, unless the job has chosen another text.
func (s Sample) Answer() string {
	if s.Chosen != nil {
		return *s.Chosen
	}
	for _, m := range slices.Backward(s.Completion) {
		if m.Role == rollout.RoleAssistant {
			return m.Whole().Content
		}
	}
	return ""
}

// Truth returns the ground truth of the task: a text as it is, and any other value as JSON. It is empty if the task
// has none.
func (s Sample) Truth() string {
	raw := s.Task.OriginalTruth()
	var text string
	if json.Unmarshal(raw, &text) != nil {
		return string(raw)
	}
	return text
}

// Episode returns each reply of the rollout with its calls and observations. It panics if the sample does not have its
// rollout, because an empty episode would get a wrong score. A job gives the rollout to each reward from [Func].
func (s Sample) Episode() rollout.Episode {
	if s.End == nil {
		panic("reward: the sample has no rollout; make the reward with reward.Func")
	}
	return s.End.Episode()
}

// Score is the result of one sample.
type Score struct {
	// Value is nil if the reward does not apply to the sample.
	Value *float64
	// Agents gives the agents of a program their own values. Value can then be nil, if each of them is listed.
	Agents rollout.AgentScores
	// Extra is a JSON object that explains the value, for example with the answer that was
	// found in the text. It is written to the row. Its key mistake_turn is taken out, and names
	// the turn at which the rollout went wrong; see [rollout.Transition].
	Extra json.RawMessage
	// Report is the output of the tests that the reward has run. The viewer shows it above a failed rollout.
	// Unlike Extra, it may differ between equal runs.
	Report string
	// Hack is set if the reward has caught one.
	Hack *rollout.Hack
	// Failure is set if the reward broke. Its class is rollout.FailureTask if the text of
	// the model can be the cause, and else rollout.FailureInfrastructure. A job with
	// `on_error: zero` gives the first kind the value 0. Both stop a job without on_error.
	Failure *rollout.Failure
}

// Causes of failures. The first three can be the fault of the model's text.
const (
	// CauseRaised: the reward reported an error for this rollout.
	CauseRaised = "reward_raised"
	// CauseTimeLimit: the reward took longer than its time limit.
	CauseTimeLimit = "reward_time_limit"
	// CauseNotANumber: the reward gave something else than a finite number.
	CauseNotANumber = "reward_not_a_number"
	// CauseCrashed: the process of the reward ended before it answered.
	CauseCrashed = "reward_crashed"
	// CauseWrongLength: there is not one score for each rollout.
	CauseWrongLength = "reward_wrong_length"
	// CauseUnreachable: the service of the reward could not be asked, or refused to answer.
	CauseUnreachable = "reward_unreachable"
	// CauseNoTruth: the row has no correct answer that the reward can compare with.
	CauseNoTruth = "reward_no_truth"
)
