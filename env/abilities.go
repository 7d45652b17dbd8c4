package env

import (
	"context"
	"slices"

	"focus/internal/fault/notice"
	"focus/rollout"
)

// Abilities say what an environment can do besides the methods of [Env]. A
// function is nil when the environment cannot do it. A wrapper passes the value
// on.
type Abilities struct {
	// Probe connects to what the environment needs, such as a server or a Python file.
	// It is called once, before anything is played. The other abilities are complete
	// after it.
	Probe func(ctx context.Context) error
	// Tools are what the model may call, unless [Start].Tools or a transition names others.
	Tools []rollout.ToolSchema
	// ToolsVary says that the model may get tools which Tools lacks. The job then expects calls from its start: it
	// checks the parser and the chat template for them, and tells the rewards that there are tools.
	ToolsVary bool
	// RowTools says that the model may also call the tools that the row of its task
	// declares ([rollout.Task].Tools).
	RowTools bool
	// ReadsColumn reports whether the environment reads a column of the rows. A job asks before it warns of tools in a
	// row that nothing reads. nil stands for false.
	ReadsColumn func(ctx context.Context, column string) (bool, error)
	// Unscored says that the environment gives no rewards, so the job must have a reward
	// of its own.
	Unscored bool
	// Moves says that each reply without a tool call is a move in a game or a chat. By default the model
	// is then not asked for a final answer, which would be one more move.
	Moves bool
	// IgnoresFinalAnswer says that a step can change the score, and the reply to the final instruction cannot.
	// The last step is then the last one that can score, and the agent gives it to no fold.
	IgnoresFinalAnswer bool
	// OneMove says that the first move always ends the episode. Rewards then read it as they read a reply in a
	// job without an environment.
	OneMove bool
	// Text says which text of a reply without a tool call the environment reads. Empty means [TextAnswer]. With
	// [TextReply] or [TextPromptAndReply], the agent sets the field Chosen of the action, which a [ToolEnv] reads.
	Text string
	// WritesPrompt says that Reset adds a first observation to the messages of the task. Rows then need no prompt,
	// and a task may have only the job's system message, or no message.
	WritesPrompt bool
	// Immutable says that Session.State is an immutable value. Any checkpoint can
	// then be continued any number of times, and the state needs no Close.
	Immutable bool
	// ExpectBranches is called before the rollouts if the state is Immutable and the search will share it between
	// branches. A [ToolEnv] then warns if it sees a tool change a state in place.
	ExpectBranches func()
	// Fork makes a second session and workspace that are equal to s. What happens
	// in one is never visible in the other. Several calls can run at the same
	// time, but never while s is stepped. When Fork returns an error, it leaves
	// nothing behind.
	//
	// Such an environment keeps its sessions outside of the State value, for
	// example in another process. If a session holds resources, its State is an
	// io.Closer, and closing any state of the session closes the session. The
	// agent closes every session that Reset or Fork made exactly once: when its
	// rollout has ended, or when no rollout will continue from it. The same holds
	// for workspaces.
	Fork func(ctx context.Context, s Session) (Session, error)
	// ForkReplays reports whether Fork now copies only a history, which the new session replays at its first use.
	// In a job, the first continuation of a checkpoint then takes over the session itself, as it does without Fork.
	ForkReplays func() bool
	// MaxSessions returns how many sessions can be open at once, or 0 if no limit is known. A job closes idle
	// sessions to stay within it. It is called often, and must not wait.
	MaxSessions func() int
	// ObservationHash is set when a session can be rebuilt by replay: a branch
	// resets the environment and applies the recorded actions again. The hash of
	// each new observation must equal the hash of the recorded one, so it leaves
	// out what may differ between two equal sessions. [HashObservations] leaves
	// out nothing.
	ObservationHash func(t *rollout.Transition) string
	// PlayOnce says that a rollout that has ended must not be played again, for example because
	// its tools change something outside, or because its sessions are slow. The answers of the
	// environment are then written to the log of the run when a rollout ends well, and a resumed
	// run takes them from there. This needs a session whose only [Counters] are those of a
	// [RoundBudget], and whose workspace is no [Store]; others are played again.
	PlayOnce bool
	// Score returns the outcome of an episode that ended in s without an answer,
	// for example because the context was full. It returns nil when there is no
	// score. Without a score, the policy would learn to avoid a bad outcome by
	// causing such an end. Score does not change s.
	Score func(ctx context.Context, s Session) (*float64, error)
	// MistakeTurn returns the turn where the episode went wrong, as [rollout.Transition].MistakeTurn does for an
	// episode with an answer. It is called right after Score, with the same session, and returns nil if no turn is to blame.
	MistakeTurn func(ctx context.Context, s Session) *int
	// Metrics returns the numbers that belong to the last Score of s, or nil. It is called as MistakeTurn is.
	Metrics func(ctx context.Context, s Session) rollout.Metrics
	// ScoreFailure returns the error of the environment for which the last Score of s has given 0 or nothing, or nil. The
	// whole rollout then gets the same; see [rollout.Transition].Broke. It is called as MistakeTurn is.
	ScoreFailure func(ctx context.Context, s Session) *rollout.Failure
	// NoMistakeTurn says that the environment never names the turn of a mistake. The search rewind is then
	// refused before the start, unless a reward or a judge can name one.
	NoMistakeTurn bool
	// MaxSteps and MaxTokens are the defaults of agent.max_steps and agent.max_tokens. 0 leaves those of the
	// agent. A job reads them before Probe.
	MaxSteps, MaxTokens int
	// WithoutToolCalls is called before the rollouts if no parser reads the tool calls of the model. The
	// environment may then take its actions from plain text, and the job reads its abilities again. The
	// result is a line that tells the user what has changed, or "".
	WithoutToolCalls func() (notice string)
	// UsePictures is called before the rollouts. The environment may call check then or later, and at any time.
	// check returns nil if the policy takes pictures, and [ErrTextOnly] if the model reads only text. An environment
	// behind a server shows notes in place of its pictures until it has got such a function.
	UsePictures func(ctx context.Context, check func(context.Context) error) error
	// Terminal is set by package terminal, and a wrapper passes it on. Tasks can then be task folders or
	// rows of SWE-bench, and an agent program can play them in their sandbox. Such a program calls
	// neither Reset nor Step. A job reads the field before Probe.
	Terminal any
	// Solution returns the reference solution of a task, or "" if it has none. The judge of the search
	// rewind reads it. The policy never does.
	Solution func(task rollout.Task) string
	// CheckSolution tries the reference solution of a task, for `focus tasks --check`. It returns an error
	// unless the solution gets the reward 1 and doing nothing gets 0. found is false if there is no solution.
	CheckSolution func(ctx context.Context, task rollout.Task) (found bool, err error)
	// CheckHacks plays known reward hacks, for `focus tasks --check --hacks`. It returns an error if one gets a
	// reward. played is false if none fits the task. It can be nil.
	CheckHacks func(ctx context.Context, task rollout.Task) (played bool, err error)
	// CheckTask returns an error when a task from a file cannot be played,
	// without playing it.
	CheckTask func(ctx context.Context, task rollout.Task) error
	// Task returns the task of an index, when the environment generates its own
	// tasks. The same seed and index give the same task; there is no last index.
	Task func(seed int64, index int) rollout.Task
	// List returns the tasks of an environment that has a limited number of them, from
	// the index offset. A count of 0 means all. An environment has Task or List, or none
	// of them if its tasks come from a file.
	List func(ctx context.Context, seed int64, offset, count int) ([]rollout.Task, error)
	// Leases is called once before the rollouts of a run, with a folder of the run. The environment
	// keeps there which sessions are open on a server. It first ends those that a killed process of
	// the run left open. It is nil if sessions end with the process.
	Leases func(ctx context.Context, dir string) error
	// Difficulty says how hard a task is, such as "3 operations". `focus eval` shows the success
	// for each difficulty.
	Difficulty func(task rollout.Task) string
	// Code has the SHA-256 of the user's files that the environment runs, by their paths. A run is
	// not resumed after one of them has changed.
	Code map[string]string
	// Warnings returns all that the user should know of the rollouts so far. A job prints each text once.
	Warnings func() []string
	// Notices returns those of Warnings that have a code. Only the environments of focus set it. The other texts
	// get the code env-warning.
	Notices func() []notice.Warning
	// Close releases what the environment holds. It is called when no rollout
	// uses the environment any more.
	Close func() error

	// logged says that the environment already has the log of the run, from [WithLog].
	logged bool
}

// ToolsIn returns the tools that the environment offers in a state of a rollout.
func (a Abilities) ToolsIn(s *rollout.State) []rollout.ToolSchema {
	switch {
	case s.Tools != nil:
		return s.Tools
	case a.RowTools:
		return slices.Concat(s.Task.Tools, a.Tools)
	}
	return a.Tools
}

// Branching returns the cheapest way to continue a checkpoint more than once.
func (a Abilities) Branching() Branching {
	switch {
	case a.Immutable:
		return ByValue
	case a.Fork != nil:
		return ByFork
	case a.ObservationHash != nil:
		return ByReplay
	}
	return RootOnly
}
