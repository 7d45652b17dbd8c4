package agent

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"iter"
	"regexp"
	"slices"
	"strings"
	"time"

	contexts "focus/context"
	"focus/env"
	"focus/internal/legacy"
	"focus/internal/replies"
	"focus/internal/unmade"
	"focus/parser"
	"focus/policy"
	"focus/rollout"
)

// Config has the parts and the limits of an agent.
type Config struct {
	// Policy samples the replies. Required.
	Policy policy.Policy
	// Replies answers the generate requests, also those of folds. Default: Policy.
	Replies Replies
	// Env answers and scores them. Required.
	Env env.Env
	// RowTools says that some tasks declare tools of their own, which the environment
	// shows to the model ([env.Abilities].RowTools).
	RowTools bool
	// Parser parses replies. Default: the parser for the tool calls that the
	// model's chat template writes, see [parser.Choose]; or token chunks when the
	// context manager needs them.
	Parser parser.Parser
	// Context decides what the next prompt contains. Default:
	// contexts.AppendOnly.
	Context contexts.Manager
	// BranchPoints says from which checkpoints a search may branch. Default: the
	// context manager's; see [contexts.BranchPointsOf].
	BranchPoints rollout.BranchPoints
	// Sampling are the sampling parameters of all replies. MaxTokens, MaxRepeated, Seed, StopIDs and
	// StopStrings are set for each request. The zero value means temperature 1
	// without truncation. If you set another field, set Temperature too, because 0 then means greedy sampling.
	Sampling rollout.SamplingParams
	// Arrays names the arrays that each reply must have; see [policy.Abilities].CheckArrays.
	Arrays []string
	// MaxSteps is the most turns and compactions of a rollout. The final answer
	// is one more. Default 16.
	MaxSteps int
	// MaxTokens is the most ids of one reply. Default 512, and with segments as many as MaxSteps of
	// them have. Where each chunk is a step, it limits the chunk; see [contexts.Segments].
	MaxTokens int
	// MaxReplyTokens is the most ids of a whole reply, also where MaxTokens limits only a chunk; 0 is no limit.
	MaxReplyTokens int
	// MaxRepeatedTokens cuts a reply once this many ids in a row repeat one pattern at least four times; 0 is no limit.
	MaxRepeatedTokens int
	// MaxRolloutTokens is the most sampled ids of a whole rollout; 0 is no limit.
	MaxRolloutTokens int
	// MaxResponseTokens is the most ids of one training sequence after its prompt: its replies
	// and the observations between them. 0 is no limit.
	MaxResponseTokens int
	// Stop has strings that end a reply, except in its reasoning. The text of the reply ends with the string.
	// Folds do not use them.
	Stop []string
	// FinalAnswer says whether the policy gets one more turn for its answer when
	// no steps are left. Default: the context manager's, but false with [env.Abilities].Moves
	// and no FinalInstruction.
	FinalAnswer *bool
	// FinalInstruction is the user message of that turn.
	FinalInstruction string
	// MaxParseFailures is how many invalid replies in a row end the rollout. 0
	// means 3; with a negative number they never do.
	MaxParseFailures int
	// MaxFoldFailures is how many folds in a row with unusable notes end the rollout. Default 1. After fewer, it goes
	// on unfolded if its context has room. Such a fold costs no step, and its turns stay as rejected ones.
	MaxFoldFailures int
	// GenerateTimeout is the time limit of one generate request; 0 is no limit.
	GenerateTimeout time.Duration
	// Seed is the seed of the run. The seeds of all requests are derived from it.
	Seed int64
	// IgnoreInGiven matches the text in which observations may differ from those of a solved conversation.
	IgnoreInGiven *regexp.Regexp
	// UniqueCallIDs numbers the tool calls through the whole rollout. Default: each reply begins with call_0.
	UniqueCallIDs bool
	// ForceFolds lets each context manager fold once without its trigger, so that a short rollout shows its notes.
	ForceFolds bool
	// EnvIgnoresSegments says that the environment does nothing with a part of a reply, so a game gets only whole
	// replies. Default: a game gets each segment.
	EnvIgnoresSegments bool
	// Legacy is set by a job that resumes a run of an earlier release. Leave it at zero.
	Legacy legacy.Behaviors

	tag rollout.Tag
	// scorer returns the logprobs at temperature 1 without truncation, for
	// replies that were sampled with other parameters than the run's.
	scorer func(context.Context, rollout.Tokens, []rollout.TokenID) ([]float32, error)
	// scoreLog and countScores are for [Agent.Score]. The agent of a fold has them too. Both are nil outside a job.
	scoreLog    *replies.Answers
	countScores func(tokens int)
	// spent is how much of MaxRolloutTokens a fold cannot use: what the rollout has sampled, and its reserve.
	spent int
	// before walks the turns of the rollout that is folded, from the newest. It is nil if nothing needs them.
	before iter.Seq[*rollout.Turn]
	// inPlace says that the prompts of the fold continue those turns.
	inPlace bool
	// question is nil in the agent of a task.
	question *question
}

// Replies answers generate requests like [policy.Policy]. The log of replies of a run is one.
// If it has a method Score like that of [policy.Abilities], the agent uses it too. If it has a method Policy like
// [Agent.Policy], [Agent.Score] asks that policy.
type Replies interface {
	Generate(ctx context.Context, p policy.Prompt, sp rollout.SamplingParams) (rollout.Completion, error)
}

// scorer is what else a [Replies] can do.
type scorer interface {
	Score(ctx context.Context, prefix rollout.Tokens, ids []rollout.TokenID) ([]float32, error)
}

// Defaults of a [Config].
const (
	DefaultMaxSteps         = 16
	DefaultMaxTokens        = 512
	DefaultMaxParseFailures = 3
	DefaultFinalInstruction = "No steps are left. Reply with your final answer now, in words and without calling a tool."
)

// Agent plays rollouts of a policy in an environment. [New] makes one. It is safe for concurrent use.
type Agent struct {
	cfg Config
	// dialect is the name of the parser if it was chosen by the chat template.
	dialect string
	// answers reads a reply of several token chunks when it is whole; nil where
	// replies come whole.
	answers parser.Parser
	parsers *taskParsers
	// segments says where replies are cut into segments that cost no step, or is nil.
	segments *contexts.Segmentation
	// action is the kind of action that the context manager needs, or empty.
	action  rollout.ActionKind
	manager *abilities
	// followsGiven says that the replies come from a solved conversation.
	followsGiven bool
	tools        []rollout.ToolSchema
	// can and envCan are what the policy and the environment can do.
	can    policy.Abilities
	envCan env.Abilities
	// log is that of the expansion that the agent plays, or nil.
	log *replies.Answers
	// handover is nil unless the agent plays an expansion of a job.
	handover *handover
	// prefetch is nil unless the agent plays one rollout, and its manager makes plans.
	prefetch *prefetcher
}

// New fills in the defaults and checks that the parts work together. The error
// names every part that does not.
func New(cfg Config) (*Agent, error) {
	if cfg.Policy == nil || cfg.Env == nil {
		return nil, errors.New("agent: a policy and an environment are required")
	}
	if cfg.Context == nil {
		cfg.Context = contexts.AppendOnly{}
	}
	if err := errors.Join(unmade.Check(cfg.Policy), unmade.Check(cfg.Env)); err != nil {
		return nil, fmt.Errorf("agent: %w", err)
	}
	if _, isList := cfg.Context.(*contexts.List); !isList {
		cfg.Context = contexts.Members(cfg.Context)[0].Manager // completes the literal of a built-in manager
	}
	a := &Agent{cfg: cfg, can: cfg.Policy.Abilities(), envCan: cfg.Env.Abilities(), parsers: &taskParsers{given: cfg.Parser}}
	a.manager = abilitiesOf(cfg.Context)
	a.tools = slices.Concat(a.envCan.Tools, a.manager.tools)
	a.fill()
	if err := cmp.Or(a.chooseParser(), a.checkEnvText()); err != nil {
		return nil, fmt.Errorf("agent: %w", err)
	}
	return a, a.check()
}

// fill sets the defaults. Those of the context manager come first.
func (a *Agent) fill() {
	c := &a.cfg
	if c.MaxSteps == 0 {
		c.MaxSteps = DefaultMaxSteps
	}
	d := a.chooseSegments()
	a.action = d.Action
	if a.action == rollout.ActionTokenChunk {
		c.MaxTokens = cmp.Or(c.MaxTokens, d.MaxTokens)
	}
	if c.MaxTokens == 0 {
		c.MaxTokens = DefaultMaxTokens
	}
	if d.MaxTokens > 0 {
		c.MaxTokens = min(c.MaxTokens, d.MaxTokens)
	}
	if c.MaxReplyTokens > 0 {
		c.MaxTokens = min(c.MaxTokens, c.MaxReplyTokens)
	}
	if a.segments != nil {
		c.MaxReplyTokens = c.MaxTokens
	}
	if c.BranchPoints == nil {
		c.BranchPoints, _ = contexts.BranchPointsOf(c.Context)
	}
	if c.FinalAnswer == nil {
		c.FinalAnswer = new(d.FinalAnswer && (!a.envCan.Moves || c.FinalInstruction != ""))
	}
	if c.FinalInstruction == "" {
		c.FinalInstruction = DefaultFinalInstruction
	}
	if c.MaxParseFailures == 0 {
		c.MaxParseFailures = DefaultMaxParseFailures
	}
	if c.tag == "" {
		c.tag = rollout.TagTask
	}
	if c.Sampling.TopP == 0 && c.Sampling.Temperature == 0 && c.Sampling.TopK == 0 && c.Sampling.MinP == 0 {
		c.Sampling = rollout.DefaultSampling()
	}
	c.Sampling.TopP = cmp.Or(c.Sampling.TopP, 1)
}

// chooseParser sets the parser if the configuration has none.
func (a *Agent) chooseParser() (err error) {
	c := &a.cfg
	if a.action == rollout.ActionTokenChunk {
		if a.answers, _, err = parser.Choose(nil, a.can.Template, false); err == nil {
			a.answers, err = parser.Fit(a.answers, a.can.Template)
		}
		if err == nil && parser.Unnamed(c.Parser) {
			a.dialect = "token_chunk"
			c.Parser, err = parser.Configured(c.Parser, parser.TokenChunk())
		}
		return err
	}
	c.Parser, a.dialect, err = parser.Choose(c.Parser, a.can.Template, a.hasTools())
	if err == nil {
		c.Parser, err = parser.Fit(c.Parser, a.can.Template)
	}
	return err
}

// check reports all parts that do not work together.
func (a *Agent) check() error {
	var errs []error
	c := a.cfg
	if a.manager.checkPolicy != nil {
		errs = append(errs, a.manager.checkPolicy(c.Policy))
	}
	if a.action != "" && !slices.Contains(c.Parser.Abilities().Kinds, a.action) {
		errs = append(errs, fmt.Errorf("the context manager needs %s actions, but the parser returns %s: remove the parser from the job, and one that fits is chosen", a.action, kinds(c.Parser)))
	}
	if a.holdsSegments() && readsChunks(a.cfg.Parser) {
		errs = append(errs, errors.New("these segments need a parser for whole replies, but the parser returns token_chunk: remove the parser from the job, and one that fits is chosen"))
	}
	if a.segments == nil && (c.MaxReplyTokens > 0 || c.MaxRepeatedTokens > 0) && readsChunks(a.cfg.Parser) && a.answers == nil {
		errs = append(errs, errors.New("the parser returns token_chunk, and cannot end a reply at max_reply_tokens or max_repeated_tokens: remove the parser from the job, or use the context manager segments"))
	}
	errs = append(errs, a.manager.faults...)
	if a.hasTools() && !slices.Contains(c.Parser.Abilities().Kinds, rollout.ActionToolCalls) {
		errs = append(errs, fmt.Errorf("the model has tools (%s), but the parser does not read tool calls: remove the parser from the job, and one that fits is chosen, or name another one", cmp.Or(toolNames(a.tools), "those of the tasks")))
	}
	if a.can.Decode == nil {
		errs = append(errs, fmt.Errorf("the policy %T cannot decode ids, so its replies cannot be parsed", c.Policy))
	}
	for name, v := range map[string]int{"MaxSteps": c.MaxSteps, "MaxTokens": c.MaxTokens} {
		if v < 1 {
			errs = append(errs, fmt.Errorf("%s is %d, must be at least 1", name, v))
		}
	}
	if c.MaxFoldFailures < 0 {
		errs = append(errs, fmt.Errorf("MaxFoldFailures is %d, must be at least 1", c.MaxFoldFailures))
	}
	if err := errors.Join(errs...); err != nil {
		return fmt.Errorf("agent: %w", err)
	}
	return nil
}

func kinds(p parser.Parser) string {
	var names []string
	for _, k := range p.Abilities().Kinds {
		names = append(names, string(k))
	}
	return strings.Join(names, " and ")
}

func toolNames(tools []rollout.ToolSchema) string {
	names := make([]string, len(tools))
	for i, t := range tools {
		names[i] = t.Name
	}
	return strings.Join(names, ", ")
}

// Policy returns the policy.
func (a *Agent) Policy() policy.Policy { return a.cfg.Policy }

// Abilities returns the policy's abilities at the time when the agent was made.
func (a *Agent) Abilities() policy.Abilities { return a.can }

// Env returns the environment.
func (a *Agent) Env() env.Env { return a.cfg.Env }

// Sampling returns the sampling parameters.
func (a *Agent) Sampling() rollout.SamplingParams { return a.cfg.Sampling }

// BranchPoints says from which checkpoints a search may branch.
func (a *Agent) BranchPoints() rollout.BranchPoints { return a.cfg.BranchPoints }

// Dialect names the parser if it was chosen by the model's chat template;
// otherwise it is empty.
func (a *Agent) Dialect() string { return a.dialect }

// Tools returns what the model may call in every task: the tools of the environment,
// then those of the context manager.
func (a *Agent) Tools() []rollout.ToolSchema { return a.tools }

// ToolsOf returns what the model may call in a task.
func (a *Agent) ToolsOf(t rollout.Task) []rollout.ToolSchema {
	if !a.cfg.RowTools || len(t.Tools) == 0 {
		return a.tools
	}
	return slices.Concat(t.Tools, a.tools)
}

func (a *Agent) hasTools() bool { return len(a.tools) > 0 || a.cfg.RowTools }
