package job

import (
	"context"
	"io"
	"slices"

	"focus/agent"
	"focus/cmd/internal/job/method"
	contexts "focus/context"
	"focus/env"
	"focus/env/python"
	"focus/internal/batch/engine"
	"focus/internal/batch/shaping"
	"focus/internal/batch/wiring"
	"focus/internal/config"
	"focus/internal/fault/notice"
	"focus/internal/sandbox"
	"focus/parser"
	"focus/policy"
	"focus/rollout"
	"focus/search"
	"focus/search/credit"
	"focus/search/value"
)

// Deps has what every kind can use besides its own keys.
type Deps struct {
	// Seed of the run, and its id. The id is empty while the job file is checked.
	Seed int64
	Run  rollout.RunID
	// Branches says that rollouts branch in the middle.
	Branches bool
	// Folds says that the context manager rewrites conversations. It is set only for an environment.
	Folds bool
	// Starts says that the rollouts of a group may share given turns. It is set only for an environment.
	Starts bool
	// Rewards says that the job has rewards of its own, and Driven is [Plan.Driven]. They too are set only for an environment.
	Rewards, Driven bool
	// TasksWanted is how many of its own tasks an environment must have for the job. It is 0 if the job takes all.
	TasksWanted int
	// Python runs the Python files of the job. It is nil while the job file is checked.
	Python *python.Host
	// Interpreter and Sandbox are the sections python and sandbox, for what runs Python in a sandbox.
	Interpreter python.Config
	Sandbox     Sandbox
	// Sandboxes is what all hosts of sandboxes share. It is nil while the job file is checked.
	Sandboxes *sandbox.Job
	// Context ends if the job is stopped before it starts. Notice gets lines about work that
	// takes long until then, such as a download, and Warnings is the job's channel. All three are
	// nil while the job file is checked.
	Context  context.Context
	Notice   io.Writer
	Warnings *notice.Channel
	// Model is for a policy that reads a folder, so that workers can get it.
	Model *Model
	// Agent has the opened policy, environment and limits of a source. It and Player are set only for a player.
	Agent  *agent.Config
	Player *PlayerDeps
	// Program is set only for a reward, if an agent program plays its rollouts.
	Program *Program

	live *Live
	// EnvInPython tells a reward that the environment of its rollouts is in Python.
	EnvInPython bool
}

// MethodsOf returns what the user's methods in Python share. It is nil while the job file is checked.
func MethodsOf(d Deps) *method.Job {
	if d.live == nil {
		return nil
	}
	return d.live.methods
}

// Estimator turns the rewards of a task's tree into advantages; see package credit.
// [EstimatorOf] makes one from a method. To wrap an estimator, copy it and replace
// Estimate.
type Estimator struct {
	// ID names the estimator in the files of the run. Empty: its kind in the job file.
	ID string
	// Options are those of Method; nil if there is no method.
	Options *credit.Options
	// Fold are the rules that reward and punish single turns; nil for none.
	Fold *shaping.FoldRules
	// Method lets the kind `combine` add this estimator to others; nil if it cannot be
	// added.
	Method credit.Method
	// Estimate computes the advantages of one tree. It is required.
	Estimate func(credit.Tree) (*credit.Credit, error)

	distill Distill
}

// EstimatorOf returns the estimator of a method. If fold is nil, a method that reads [credit.Node.Shaping] gets the
// default rules.
func EstimatorOf(e credit.Estimator, fold *shaping.FoldRules) Estimator {
	// Without rules no turn has a penalty, and FoldGRPO would be plain GRPO.
	if fold == nil && e.Abilities().ReadsShaping {
		fold = new(shaping.DefaultFoldRules())
	}
	return Estimator{ID: e.ID(), Options: &e.Options, Fold: fold, Method: e.Method, Estimate: e.Estimate}
}

// ValueModel estimates the expected reward at a checkpoint. The zero value is no model. Only
// Values is required. The functions must be safe for concurrent use.
type ValueModel struct {
	// Values returns one value per state, or nil if the value is missing.
	Values func(ctx context.Context, states []rollout.State) []*float64
	// Reads is called once with a function that returns the next prompt of a state.
	Reads func(prompt func(rollout.State) (rollout.Tokens, error))
	// Try asks for the value of one state before the run starts, to find mistakes.
	Try func(context.Context, rollout.State) error
	// ReadsPictures says that the model sees the pictures of a state. Without it, a picture stops the job.
	ReadsPictures bool
	// Failures counts the missing values by cause.
	Failures func() map[string]int
	Close    func() error

	// python takes the place of Values; see [ValueInPython].
	python *method.Value
	// function does too; see [ValueInGo].
	function value.Func
}

// Reward is one reward of a job file.
type Reward = engine.Reward

// Registry holds the kinds that a job file can use.
type Registry struct {
	Envs     config.Registry[Deps, env.Env]
	Policies config.Registry[Deps, policy.Policy]
	Managers config.Registry[Deps, contexts.Manager]
	// Triggers are named in the section of a context manager.
	Triggers   config.Registry[Deps, contexts.Trigger]
	Parsers    config.Registry[Deps, parser.Parser]
	Strategies config.Registry[Deps, search.Strategy]
	Estimators config.Registry[Deps, Estimator]
	Values     config.Registry[Deps, ValueModel]
	Players    config.Registry[Deps, engine.Player]
	Rewards    config.Registry[Deps, Reward]

	teachers config.Registry[Deps, policy.Policy]
}

// sections returns the registry for the name of each section.
func (r *Registry) sections() map[string]config.Kinds {
	return map[string]config.Kinds{
		"env": &r.Envs, "reward": &r.Rewards, "policy": &r.Policies, "value": &r.Values, "player": &r.Players, "teacher": &r.teachers,
		"context": &r.Managers, "trigger": &r.Triggers, "triggers": &r.Triggers, "parser": &r.Parsers, "search": &r.Strategies,
		"credit": &r.Estimators, "method": &r.Estimators,
	}
}

// NewRegistry returns a registry that has only the kinds of this package: the agent loop, and the policy as its own teacher.
func NewRegistry() *Registry {
	r := &Registry{}
	r.Envs.What = "environment"
	r.Policies.What = "policy"
	r.teachers.What = "teacher"
	config.Register(&r.teachers, selfKind, "the policy itself, with a hint; the default", func(Deps, teacherConfig[struct{}]) (policy.Policy, error) { return nil, nil })
	r.Managers.What = "context manager"
	r.Triggers.What = "compaction trigger"
	r.Parsers.What = "parser"
	r.Strategies.What = "search strategy"
	r.Estimators.What = "advantage estimator"
	r.Values.What = "value model"
	r.Players.What = "player"
	config.Register(&r.Players, agentLoop, "the agent loop of focus", func(d Deps, _ struct{}) (engine.Player, error) { return wiring.NewLoop(*d.Agent) })
	r.Rewards.What = "reward"
	r.Rewards.Files = map[string]string{".py": "python"}
	r.Strategies.Files = r.Rewards.Files
	r.Estimators.Files = r.Rewards.Files
	r.Values.Files = r.Rewards.Files
	r.Envs.Files = r.Rewards.Files
	r.Managers.Files = r.Rewards.Files
	return r
}

// Schema returns the JSON schema of a job file. d has the descriptions of the keys.
func (r *Registry) Schema(d config.Descriptions) config.Schema {
	triggers := map[string]config.Schema{"trigger": r.Triggers.Schema(nil, d)}
	teachers := r.teachers.Schema(nil, d)
	teachers["anyOf"].([]config.Schema)[slices.Index(r.teachers.Kinds(), selfKind)]["required"] = []string{"hint"} // it is the default kind
	s := config.SchemaOf(Config{}, map[string]config.Schema{
		"env": r.Envs.Schema(nil, d), "policy": r.Policies.Schema(nil, d), "context": r.Managers.Schema(triggers, d), "parser": r.Parsers.Schema(nil, d),
		"player": r.Players.Schema(nil, d), "teacher": teachers,
		"search": r.Strategies.Schema(nil, d), "credit": r.Estimators.Schema(nil, d), "value": r.Values.Schema(nil, d), "reward": r.Rewards.Schema(nil, d),
	}, d)
	s["$schema"] = "https://json-schema.org/draft/2020-12/schema"
	s["title"] = "focus job"
	s["required"] = []string{"policy"}
	return s
}
