// Package tally counts what happens in the groups of a run. It does no I/O.
package tally

import (
	"cmp"

	"github.com/tidwall/gjson"

	"focus/internal/client/chatapi"
	"focus/rollout"
)

// Tally counts what happened in some groups.
type Tally struct {
	// Finished counts the rollouts that ended. Failed counts the rollouts among them that ended with an infrastructure
	// failure.
	Finished int `json:"rollouts"`
	Failed   int `json:"rollouts_failed"`
	// Cut counts the rollouts with a reply that reached a token limit or was ended in a loop.
	Cut int `json:"rollouts_with_cut_reply"`
	// Truncated counts the rollouts whose rows have that mark: a limit has ended them or one of their replies.
	// People are shown [Tally.TruncatedRollouts].
	Truncated int `json:"rollouts_truncated,omitempty"`
	// Scored counts the rollouts with a reward, and Solved those with a reward above 0.
	Scored int     `json:"scored"`
	Solved int     `json:"solved"`
	Reward float64 `json:"reward_sum"`
	// Negative is what the rewards below 0 have taken from Reward. So it never falls, and nor does the sum of the two.
	Negative float64 `json:"negative_reward_sum,omitempty"`
	// Successes is what people are shown. Solved remains for the readers of JSON.
	Successes Successes `json:"successes,omitzero"`
	// Hinted and Probes count the hinted rollouts and the probes with a reward. Scored leaves them out.
	Hinted Successes `json:"hinted,omitzero"`
	Probes Successes `json:"probes,omitzero"`
	// Unscored counts the rollouts without a reward by stop reason. Infrastructure failures
	// are not counted.
	Unscored map[rollout.StopReason]int `json:"unscored,omitempty"`
	// RewardBroke counts the rollouts without a reward whose reward raised an error or could not be reached.
	RewardBroke int `json:"rollouts_with_broken_reward,omitempty"`
	// EnvBroke counts the part of RewardBroke in which the error came from the environment.
	EnvBroke int `json:"rollouts_with_broken_env,omitempty"`
	// Rewards has the rewards of the job by their names.
	Rewards map[string]RewardCount `json:"rewards,omitempty"`
	// UnusedEnvReward has the rewards of the environment that do not count.
	UnusedEnvReward UnusedReward `json:"unused_env_reward,omitzero"`
	// Metrics has the other numbers of the rewards and the environment. MoreMetrics says that there were over
	// [MaxMetrics] names.
	Metrics     map[string]MetricCount `json:"metrics,omitempty"`
	MoreMetrics bool                   `json:"more_metrics,omitempty"`
	// Hacks counts the rollouts with a caught reward hack, by its name.
	Hacks map[string]int `json:"hacks,omitempty"`
	// Agents has the rewards of the agents of a program by their names.
	Agents map[string]AgentCount `json:"agents,omitempty"`
	// CutInFold counts the rollouts that a limit has ended in a fold or right after one.
	CutInFold int `json:"rollouts_cut_in_fold,omitempty"`
	// Folds has the effect of the rewrites of the context.
	Folds Folds `json:"folds,omitzero"`
	// Notes has the result of the check of their notes.
	Notes Notes `json:"notes,omitzero"`
	// UnusedSummaries has what the model has written in the background in vain.
	UnusedSummaries UnusedSummaries `json:"unused_summaries,omitzero"`
	// EmptyReplies counts the replies to the task that have neither a text nor a call.
	EmptyReplies int `json:"empty_replies,omitempty"`
	// RowTokens has the size of the rows.
	RowTokens RowTokens `json:"row_tokens,omitzero"`
	// Loops has the replies that repeat themselves.
	Loops Loops `json:"loops,omitzero"`
	// Trees says how many trees had a place to branch.
	Trees Trees `json:"trees,omitzero"`
	// Shapes says how well those trees use their sampling.
	Shapes Shapes `json:"tree_shapes,omitzero"`
	// Twins says where the rewards of `search: pairs` are decided.
	Twins Twins `json:"twins,omitzero"`
	// Scales has the ranges of the groups that GRPO has divided.
	Scales Scales `json:"reward_ranges,omitempty"`
	// Risks counts the groups with each possible cause of a biased gradient.
	Risks map[Risk]int `json:"bias_risks,omitempty"`
	// Turns counts all turns, including the turns of folds. TaskTurns counts the turns of finished rollouts without
	// folds.
	Turns        int64 `json:"turns"`
	TaskTurns    int   `json:"task_turns_finished"`
	Tokens       int64 `json:"generated_tokens"`
	PromptTokens int64 `json:"prompt_tokens"`
	ToolCalls    int64 `json:"tool_calls"`
	// ReplayedCalls counts the tool calls and moves that were repeated to rebuild an environment.
	ReplayedCalls int64 `json:"replayed_calls,omitempty"`
	// ScoredTokens is the part of PromptTokens that methods have sent for scores.
	ScoredTokens int64 `json:"scored_tokens,omitempty"`
	// Calls counts the complete replies with a tool call. Unread counts the replies among them that the parser could
	// not read.
	Calls   int   `json:"replies_with_calls"`
	Unread  int   `json:"replies_with_calls_unread"`
	Retries int64 `json:"retries"`
	// Malformed is the part of Unread that no other parser reads either.
	Malformed int `json:"replies_with_calls_malformed,omitempty"`
	// Stops counts the rollouts by stop reason.
	Stops map[rollout.StopReason]int `json:"stops"`
	// SubAgents counts the sub-agents of context managers and searches by stop reason. A sub-agent that branches share
	// counts once.
	SubAgents map[rollout.StopReason]int `json:"sub_agent_stops,omitempty"`
	// Limits has the rollouts that a limit of the job has ended between two replies.
	Limits Limits `json:"limits,omitzero"`
	// Failures counts failed attempts by cause. Visible counts the mistakes of the policy, about
	// which it got a message, and [CallInFold].
	Failures map[string]int `json:"failures"`
	Visible  map[string]int `json:"failures_shown_to_policy"`
	// Accepted counts the calls that only ran because of a leniency, by its name.
	Accepted map[rollout.Leniency]int `json:"calls_accepted_by_leniency,omitempty"`
	// Valued counts the checkpoints with a value, and Unvalued those whose value is missing.
	// ValueFailures has the causes.
	Valued        int            `json:"checkpoints_valued"`
	Unvalued      int            `json:"checkpoints_without_value"`
	ValueFailures map[string]int `json:"value_failures,omitempty"`
	// PilotStopped counts the groups that ended after their pilot. Extended counts the groups that got more rollouts
	// because they had no spread, and ExtendedToSpread counts the groups among them that found some.
	PilotStopped     int `json:"groups_stopped_by_pilot,omitempty"`
	Extended         int `json:"groups_extended,omitempty"`
	ExtendedToSpread int `json:"groups_extended_to_spread,omitempty"`
	// Starts counts the groups whose task has a solved conversation.
	Starts Starts `json:"starts,omitzero"`
	// Rewind has what `search: rewind` did.
	Rewind Rewind `json:"rewind,omitzero"`
	// Mistakes has what `credit: mistake` knew.
	Mistakes Mistakes `json:"mistakes,omitzero"`
	// SolvedTasks counts the tasks with a success, and their tokens.
	SolvedTasks SolvedTasks `json:"solved_tasks,omitzero"`
	// Gateway has what the gateway has counted for agent programs.
	Gateway map[string]int `json:"gateway,omitempty"`
	// Seconds says where the time of the rollouts went. It has a group from its end on.
	Seconds Account `json:"seconds,omitzero"`
	// Sources has the same counts for each source of a mixture, without Metrics and Seconds.
	Sources map[string]*Tally `json:"sources,omitempty"`

	// First has the first example of each problem, for warnings. It is not stored.
	First Examples `json:"-"`
}

// Examples describe a failed try, a reward that broke, one that was scored 0, and a reply with a call that could not be
// read. Dialect names a parser that can read it. Start says why a solved conversation was skipped.
// NoBranch and NoMistake say why a rewind and the credit could not use the turn of a mistake.
// Refusal describes a refused request of a program, and EnvBroken an environment that broke.
// Malformed is a reply with a call that no parser reads, and Notes are bad notes. Uncounted describes a reward of weight 0 that broke.
// InvalidCall is what the model was told about a call that has helped to use up a limit.
type Examples struct{ Failure, Broken, Zeroed, Unread, Dialect, Start, NoBranch, NoMistake, Refusal, EnvBroken, Malformed, Notes, Uncounted, InvalidCall string }

func (t *Tally) addReward(reward float64) {
	t.Reward += reward
	t.Negative += max(0, -reward)
}

// Add adds the counts of other groups. It keeps nothing of o.
func (t *Tally) Add(o *Tally) {
	t.Finished, t.Failed = t.Finished+o.Finished, t.Failed+o.Failed
	t.Scored, t.Solved, t.Reward = t.Scored+o.Scored, t.Solved+o.Solved, t.Reward+o.Reward
	t.Negative += o.Negative
	t.Turns, t.TaskTurns, t.ToolCalls = t.Turns+o.Turns, t.TaskTurns+o.TaskTurns, t.ToolCalls+o.ToolCalls
	t.Tokens, t.PromptTokens = t.Tokens+o.Tokens, t.PromptTokens+o.PromptTokens
	t.Calls, t.Unread, t.Retries = t.Calls+o.Calls, t.Unread+o.Unread, t.Retries+o.Retries
	t.Valued, t.Unvalued = t.Valued+o.Valued, t.Unvalued+o.Unvalued
	sum(&t.Unscored, o.Unscored)
	sum(&t.Stops, o.Stops)
	sum(&t.SubAgents, o.SubAgents)
	t.Limits.add(o.Limits)
	t.Seconds.add(o.Seconds)
	sum(&t.Hacks, o.Hacks)
	sum(&t.Failures, o.Failures)
	sum(&t.Visible, o.Visible)
	sum(&t.Accepted, o.Accepted)
	sum(&t.Gateway, o.Gateway)
	sum(&t.ValueFailures, o.ValueFailures)
	for name, r := range o.Rewards {
		t.reward(name, r)
	}
	for name, c := range o.Agents {
		t.agent(name, c)
	}
	if t.First.Unread == "" {
		t.First.Unread, t.First.Dialect = o.First.Unread, o.First.Dialect
	}
	for name, of := range o.Sources {
		t.source(name).Add(of)
	}
	t.First.Zeroed = cmp.Or(t.First.Zeroed, o.First.Zeroed)
	t.First.Uncounted = cmp.Or(t.First.Uncounted, o.First.Uncounted)
	t.Cut, t.CutInFold = t.Cut+o.Cut, t.CutInFold+o.CutInFold
	t.PilotStopped, t.Extended, t.ExtendedToSpread = t.PilotStopped+o.PilotStopped, t.Extended+o.Extended, t.ExtendedToSpread+o.ExtendedToSpread
	t.Truncated += o.Truncated
	t.RewardBroke += o.RewardBroke
	t.EnvBroke += o.EnvBroke
	t.ReplayedCalls += o.ReplayedCalls
	t.ScoredTokens += o.ScoredTokens
	t.Successes.add(o.Successes)
	t.Hinted.add(o.Hinted)
	t.Probes.add(o.Probes)
	t.UnusedEnvReward.add(o.UnusedEnvReward)
	t.addMetrics(o)
	t.Folds.add(o.Folds)
	t.Notes.add(o.Notes)
	t.UnusedSummaries.add(o.UnusedSummaries)
	t.EmptyReplies += o.EmptyReplies
	t.Malformed += o.Malformed
	t.First.InvalidCall = cmp.Or(t.First.InvalidCall, o.First.InvalidCall)
	t.First.Notes = cmp.Or(t.First.Notes, o.First.Notes)
	t.First.Malformed = cmp.Or(t.First.Malformed, o.First.Malformed)
	t.RowTokens.add(o.RowTokens)
	t.Loops.add(o.Loops)
	t.Trees.add(o.Trees)
	t.Shapes.add(o.Shapes)
	t.Twins.add(o.Twins)
	sum((*map[int]int)(&t.Scales), o.Scales)
	sum(&t.Risks, o.Risks)
	t.Starts.add(o.Starts)
	t.First.EnvBroken = cmp.Or(t.First.EnvBroken, o.First.EnvBroken)
	t.First.Start = cmp.Or(t.First.Start, o.First.Start)
	t.Rewind.add(o.Rewind)
	t.Mistakes.add(o.Mistakes)
	t.SolvedTasks.add(o.SolvedTasks)
	t.First.NoMistake = cmp.Or(t.First.NoMistake, o.First.NoMistake)
	t.First.Refusal = cmp.Or(t.First.Refusal, o.First.Refusal)
	t.First.NoBranch = cmp.Or(t.First.NoBranch, o.First.NoBranch)
	t.First.Failure, t.First.Broken = cmp.Or(t.First.Failure, o.First.Failure), cmp.Or(t.First.Broken, o.First.Broken)
}

func (t *Tally) source(name string) *Tally {
	if t.Sources == nil {
		t.Sources = map[string]*Tally{}
	}
	if t.Sources[name] == nil {
		t.Sources[name] = &Tally{}
	}
	return t.Sources[name]
}

func (t *Tally) reward(name string, r RewardCount) {
	if t.Rewards == nil {
		t.Rewards = map[string]RewardCount{}
	}
	o := t.Rewards[name]
	t.Rewards[name] = RewardCount{
		Weight: r.Weight, Scored: r.Scored + o.Scored, Sum: r.Sum + o.Sum,
		Skipped: r.Skipped + o.Skipped, Failed: r.Failed + o.Failed, AsZero: r.AsZero + o.AsZero,
		Shortened: r.Shortened + o.Shortened,
	}
}

func sum[K comparable](to *map[K]int, from map[K]int) {
	for k, n := range from {
		count(to, k, n)
	}
}

func count[K comparable](m *map[K]int, k K, n int) {
	if *m == nil {
		*m = map[K]int{}
	}
	(*m)[k] += n
}

// RewardCount counts the results of one reward of the job.
type RewardCount struct {
	Weight float64 `json:"weight"`
	// Scored counts the rollouts with a value, and Sum adds the values up, without the weight.
	Scored int     `json:"scored"`
	Sum    float64 `json:"sum"`
	// Skipped counts the rollouts to which the reward does not apply.
	Skipped int `json:"not_applicable"`
	// Failed counts the rollouts for which the reward broke. AsZero counts the rollouts among them that got the value
	// 0, because the job has `on_error: zero`.
	Failed int `json:"failed"`
	AsZero int `json:"failed_scored_zero"`
	// Shortened counts the rollouts that a judge has read with gaps.
	Shortened int `json:"shortened,omitempty"`
}

// countOf counts one result.
func countOf(p rollout.Part) RewardCount {
	r := RewardCount{Weight: p.Weight}
	if p.Value != nil {
		r.Scored, r.Sum = 1, *p.Value
	}
	if gjson.GetBytes(p.Extra, chatapi.ShortenedKey).Bool() {
		r.Shortened = 1
	}
	switch {
	case p.Failure != nil && p.Value != nil:
		r.Failed, r.AsZero = 1, 1
	case p.Failure != nil:
		r.Failed = 1
	case p.Value == nil:
		r.Skipped = 1
	}
	return r
}

// TruncatedRollouts returns Truncated. Earlier releases have not stored it, so their runs get the fewest that the
// other counts prove.
func (t Tally) TruncatedRollouts() int {
	ended := 0
	for reason, n := range t.Stops {
		if reason.Truncated() {
			ended += n
		}
	}
	return max(t.Truncated, t.Cut, ended)
}

// WithoutScore returns the number of rollouts without a reward. Infrastructure failures are not
// counted.
func (t Tally) WithoutScore() int {
	n := 0
	for _, count := range t.Unscored {
		n += count
	}
	return n
}
