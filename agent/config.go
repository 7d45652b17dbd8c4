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
	"focus/internal/config/unmade"
	"focus/internal/resume/replies"
	"focus/internal/turn/content"
	"focus/parser"
	"focus/policy"
	"focus/rollout"
)

// Config has the parts and the limits of an agent. A field with the tag `key` is also a key in the section `agent` of
// a job file.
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
	// is one more. Default [DefaultMaxSteps], at which a rollout counts as truncated even with a final answer.
	//
	// In a job file:
	// MaxSteps is the maximum number of turns of one rollout. Each reply counts, and so does each fold, except masking
	// and folds with `no_step`. With `agent.final_answer` the model gets one more turn after them. Default: a safety
	// limit of 500, at which the rollout counts as truncated.
	MaxSteps int `key:"max_steps" negative:"refuse"`
	// MaxTokens is the most ids of one reply. Default: all the room in its context. Where each chunk is a step, it
	// limits the chunk; see [contexts.Segments].
	//
	// In a job file:
	// MaxTokens is the maximum number of tokens of one reply. Default: all the room in its context. If `context: segments`
	// counts each segment as a turn, this key limits one segment instead.
	MaxTokens int `key:"max_tokens" negative:"refuse"`
	// MaxReplyTokens is the maximum number of tokens of a whole reply, also where `agent.max_tokens` limits
	// only one segment of it. Default: no limit.
	MaxReplyTokens int `key:"max_reply_tokens,omitempty" negative:"refuse"`
	// MaxRepeatedTokens cuts a reply once this many ids in a row repeat one pattern at least four times; 0 is no limit.
	//
	// In a job file:
	// MaxRepeatedTokens cuts a reply that loops for this many tokens; see `focus help jobs`. The reply counts as
	// truncated. 3000 leaves real tables, grids and code alone. Default: no limit.
	MaxRepeatedTokens int `key:"max_repeated_tokens,omitempty"`
	// MaxRolloutTokens is the maximum number of tokens that the model may sample in one
	// rollout. Default: no limit.
	MaxRolloutTokens int `key:"max_rollout_tokens" negative:"refuse"`
	// MaxResponseTokens is the maximum number of tokens of one training sequence after its prompt:
	// the replies and the tool results together, like `max_completion_length` of TRL. After a context
	// compaction, a new sequence begins. Default: no limit.
	MaxResponseTokens int `key:"max_response_tokens,omitempty" negative:"refuse"`
	// Stop has strings that end a reply, except in its reasoning. The text of the reply ends with the string.
	// Folds do not use them.
	//
	// In a job file:
	// Stop lists strings that end a reply, such as `</search>`, except in its reasoning. Folds and judges
	// do not use them. Default: none.
	Stop []string `key:"stop"`
	// FinalAnswer says whether the policy gets one more turn for its answer when
	// no steps are left. Default: the context manager's, but false with [env.Abilities].Moves
	// and no FinalInstruction.
	//
	// In a job file:
	// FinalAnswer gives the model one more turn to answer after it has used all turns of `agent.max_steps`. Unless this
	// key or `agent.final_instruction` is set, three environments get no such turn: `env: terminal`, one whose method `step`
	// reads the replies, and a Python class with tools if nothing in the job can read the answer. Default: the context
	// manager decides.
	FinalAnswer *bool `key:"final_answer"`
	// FinalInstruction is the user message that asks for the final answer when no turns are left. Default: a short
	// request to answer now.
	FinalInstruction string `key:"final_instruction"`
	// MaxParseFailures ends a rollout after this many replies in a row that cannot be
	// used. Default 3. A negative number means no limit.
	MaxParseFailures int `key:"max_parse_failures"`
	// MaxFoldFailures is how many folds in a row with unusable notes end the rollout. After fewer, it goes on unfolded
	// if its context has room. Such a fold costs no step, and its turns stay as rejected ones. Default: no limit, and
	// such notes get a penalty.
	//
	// In a job file:
	// MaxFoldFailures ends a rollout after this many folds in a row whose notes cannot be used. After fewer, it goes on
	// unfolded while its context has room. Default: no limit, and such notes get a penalty.
	MaxFoldFailures int `key:"max_fold_failures,omitempty" negative:"refuse"`
	// GenerateTimeout is the time limit of one generate request; 0 is no limit.
	//
	// In a job file:
	// GenerateTimeout is the time limit of one reply, with all retries of its request,
	// such as 10m. A group that reaches it is left for --resume. Default: no limit.
	GenerateTimeout time.Duration `key:"generate_timeout"`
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
	// asked is the record of the compaction, the plan or the tool call for which a manager has got this agent, or nil.
	asked *contexts.Asked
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
	// DefaultMaxSteps is only a safety limit, which ends a rollout that loops.
	DefaultMaxSteps         = 500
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
	// unchosen names the limits that only have their default.
	unchosen unchosenLimits
	// action is the kind of action that the context manager needs, or empty.
	action  rollout.ActionKind
	manager *abilities
	// followsGiven says that the replies come from a solved conversation.
	followsGiven bool
	// tools are the usual ones of the environment, and then those of the manager.
	tools []rollout.ToolSchema
	// gotTools says that the environment has named tools in the rollout, although it has declared none.
	gotTools bool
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
	a.unchosen.steps = c.MaxSteps == 0
	c.MaxSteps = cmp.Or(c.MaxSteps, DefaultMaxSteps)
	d := a.chooseSegments()
	a.action = d.Action
	a.fillReplyLimit(d.MaxTokens)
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
		c.Sampling.Temperature = 1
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
		errs = append(errs, fmt.Errorf("the model has tools (%s), but the parser does not read tool calls: remove the parser from the job, and one that fits is chosen, or name another one", cmp.Or(content.ToolNames(a.tools), "those of the tasks")))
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

// Policy returns the policy.
func (a *Agent) Policy() policy.Policy { return a.cfg.Policy }

// Abilities returns the policy's abilities at the time when the agent was made.
func (a *Agent) Abilities() policy.Abilities { return a.can }

// Env returns the environment.
func (a *Agent) Env() env.Env { return a.cfg.Env }

// Manager returns the context manager, with its defaults filled in.
func (a *Agent) Manager() contexts.Manager { return a.cfg.Context }

// Sampling returns the sampling parameters.
func (a *Agent) Sampling() rollout.SamplingParams { return a.cfg.Sampling }

// BranchPoints says from which checkpoints a search may branch.
func (a *Agent) BranchPoints() rollout.BranchPoints { return a.cfg.BranchPoints }

// Dialect names the parser if it was chosen by the model's chat template;
// otherwise it is empty.
func (a *Agent) Dialect() string { return a.dialect }
