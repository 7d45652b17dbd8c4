package job

import (
	"cmp"
	"time"

	"focus/dataset"
	"focus/env/python"
	"focus/internal/batch/rundir"
	"focus/internal/batch/wiring"
	"focus/internal/config"
	"focus/internal/fault/blame"
	"focus/internal/fault/notice"
	"focus/rollout"
)

// Config is a job file. The comments of its fields are the descriptions that
// `focus schema` and docs/reference/keys.md give.
type Config struct {
	// Name of the job. It is written to the run, and the default output folder is
	// runs/NAME. Default run.
	Name string `yaml:"name"`
	// Seed of the run. Every reply gets a seed that is computed from it, and so do the
	// tasks that an environment makes. Default 0.
	Seed int64 `yaml:"seed"`
	// Tasks says which tasks are run: those of a file, or those that the environment
	// makes.
	Tasks Tasks `yaml:"tasks"`
	// Env is the environment: the code that answers the model's actions. Default: none, so
	// that each rollout is one reply, which `reward` scores.
	Env config.Section `yaml:"env"`
	// Reward scores the rollouts: a file such as score.py, a kind, or a list of them
	// whose values are added up. If the environment gives rewards too, the list must
	// name the kind `env`; with the weight 0, they do not count. Default: the environment's own reward.
	Reward []config.Section `yaml:"reward"`
	// Mix lists the sources of a mixture. Each group comes from one of them. The job ends when the first
	// source has no task left, or after `tasks.count` tasks, for which the sources begin again as often as
	// needed. Default: one source, with the `tasks`, `env`, `reward` and `agent` of the job.
	Mix []Mixed `yaml:"mix"`
	// Player is the program that runs the rollouts. Default agent: the loop of focus.
	Player config.Section `yaml:"player"`
	// Policy is the model that generates the rollouts, and where it runs. Required.
	Policy config.Section `yaml:"policy"`
	// Teacher is a model with the same tokenizer that scores the sampled tokens. It has the keys of a `policy`. Without
	// a kind, the policy teaches itself with a hint. With null, there is no teacher. Default: none.
	Teacher config.Section `yaml:"teacher" null:"absent"`
	// Context is the context manager, or a list of them that act in order. It decides what the model
	// sees of a long conversation. Default append_only: the whole conversation.
	Context []config.Section `yaml:"context"`
	// Parser finds the tool calls and the reasoning in the model's replies. Default
	// auto, which chooses the parser that fits the model's chat template.
	Parser config.Section `yaml:"parser"`
	// Search is the search strategy. It decides how many rollouts a task has and where
	// they branch. Default group.
	Search config.Section `yaml:"search"`
	// Credit is the advantage estimator, which computes advantages from rewards. Default: the one that was published
	// with the search strategy, or rloo.
	Credit config.Section `yaml:"credit"`
	// Value is the value model. It estimates the expected reward at a node.
	// Default: none.
	Value config.Section `yaml:"value" null:"absent"`
	// Python says how the Python files of the job run.
	Python python.Config `yaml:"python" resume:"free"`
	// Sandbox says how the sandboxes for code, terminals and programs are made.
	Sandbox Sandbox `yaml:"sandbox"`
	// Agent limits each rollout.
	Agent Agent `yaml:"agent"`
	// Sampling sets how the model's replies are sampled. Read `focus help training` before
	// you change it.
	Sampling Sampling `yaml:"sampling"`
	// Arrays lists further values that the training sequences get for each token: sampling_mask, the ids that top-k and
	// top-p kept, and routed_experts, the experts that the model chose. Default: none.
	Arrays []string `yaml:"arrays,omitempty"`
	// Run sets how many rollouts run at the same time, and what happens when one fails.
	Run Run `yaml:"run" resume:"free"`
	// Outages changes which errors of your tools, rewards, servers and programs mean that a service is down. Such
	// an error never leads to a reward. Default: the errors of common clients; see `focus help operation`.
	Outages blame.Outages `yaml:"outages,omitempty"`
	// Warnings silences warnings or makes them errors, by their codes: {reply-cut: error, task-guess: ignore}.
	// `focus help CODE` explains a code. Default: each warning is shown, and the job goes on.
	Warnings notice.Rules `yaml:"warnings,omitempty" resume:"free"`
	// Output says where the files are written and how large they are.
	Output Output `yaml:"output"`
}

// The type Agent, which is the section agent of a job, is generated from the fields of agent.Config.
//go:generate go run ./internal/genagent

// Sampling sets how the model's replies are sampled. Default: temperature 1 without
// truncation.
type Sampling struct {
	// Temperature from 0 to 2. With 0 the model always takes the most likely token.
	// Default 1.
	Temperature *float64 `yaml:"temperature"`
	// TopP samples only from the most likely tokens whose probabilities add up to this
	// number. Default 1: all tokens.
	TopP *float64 `yaml:"top_p"`
	// TopK samples only from this many of the most likely tokens. Default 0: all tokens.
	TopK int `yaml:"top_k"`
	// MinP leaves out tokens that are less likely than this number times the probability
	// of the most likely token. Default 0: all tokens.
	MinP float64 `yaml:"min_p"`
	// TopLogprobs records so many of the most likely tokens of each draw, in the arrays top_ids and top_logprobs.
	// Score centering needs them. With a temperature other than 1, top-p, top-k or min-p, vLLM needs
	// --logprobs-mode processed_logprobs. With top-p or min-p, SGLang needs top_k. Default 0: none.
	TopLogprobs int `yaml:"top_logprobs,omitempty"`
}

// Run sets how many rollouts play at the same time, and what happens when one fails.
type Run struct {
	// Concurrency is the maximum number of rollouts that run at the same time, on each worker if the job has workers. Default: at least 256, or 64 if a
	// command runs them; `focus help reference/operation` says when it grows.
	Concurrency int `yaml:"concurrency"`
	// Retries is how often a rollout is run again when its environment failed.
	// Default 2. A negative number means never.
	Retries int `yaml:"retries"`
	// GiveUpAfter stops the job after this many failed rollouts in a row. If you do not set it, the failures must also
	// come from at least four groups. Default: twice `run.concurrency`. Without `run.concurrency` it is 512, or
	// twice the rollouts in flight if that is more. A negative number means never.
	GiveUpAfter int `yaml:"give_up_after"`
	// OutageWait is how long a server that is gone is waited for, such as 1h. Then the job stops. Default
	// 15m. With a negative time nothing is waited for, and the groups that lost a rollout to an outage are
	// written with their failed rollouts.
	OutageWait time.Duration `yaml:"outage_wait"`
	// Drain is how long the tasks that have begun may go on after Ctrl-C or SIGTERM, such as 5m. `--resume` runs those
	// that are not finished then. Default 15s, so that the job ends within the 30 seconds after which Kubernetes and
	// Slurm kill it.
	Drain time.Duration `yaml:"drain"`
	// Files are files, folders or patterns that your code reads, and that workers on other machines get from the
	// coordinator of the run. Default: your source files, the files that they name in quotes, and what lies beside a
	// reward's command.
	Files config.Paths `yaml:"files"`
	// Metrics is the host:port at which the job serves /metrics for Prometheus and /healthz, such as ":9464". They need
	// no key. Workers and evaluations ignore it. The flag --metrics takes precedence. Default: none.
	Metrics string `yaml:"metrics"`
	// LogFormat is the format of standard error: text, or json with times and levels. Workers ignore it. The flag
	// --log-format takes precedence. Default text.
	LogFormat LogFormat `yaml:"log_format"`
}

// Output says where the files are written and how large they are.
type Output struct {
	// Dir is the folder of the run. It must not contain another run. Default runs/NAME.
	// The flag --out takes precedence.
	Dir string `yaml:"dir"`
	// BatchRows is the maximum number of rows of one Arrow record batch. Default 1024.
	BatchRows int `yaml:"batch_rows"`
	// BatchMiB is the size of one Arrow record batch, in MiB. A reader needs less memory
	// if batches are small. Default 4.
	BatchMiB int `yaml:"batch_mib"`
	// ShardMiB is the size at which a new file is started, in MiB. Default 256.
	ShardMiB int `yaml:"shard_mib"`
	// Compression of the shards: none, lz4 or zstd. pyarrow, polars and datasets read all three. zstd
	// gives the smallest files, and lz4 needs less CPU time. Default none.
	Compression dataset.Compression `yaml:"compression"`
	// LargeColumns says how a task's ground truth and columns of 4 KiB or more are stored. With once, each is one file
	// in the folder columns/. With repeat, each training sequence has them, for a reader that follows no references.
	// A resumed run keeps its way. Default once.
	LargeColumns dataset.LargeColumns `yaml:"large_columns"`
	// MaxMiB limits the folder of a job that serves a trainer, in MiB: the oldest training sequences, their images
	// and large columns, and lines of logs are deleted. The images of delivered batches stay while these fit into half of
	// the limit. focus run refuses it. Default 0: no limit.
	MaxMiB int `yaml:"max_mib"`
}

// SizeLimit returns MaxMiB in bytes.
func (o Output) SizeLimit() rundir.SizeLimit { return min(rundir.SizeLimit(o.MaxMiB), 1<<40) << 20 }

// The kinds that stand for an absent section. This package knows no other kind by its name.
const (
	noEnv        = "reply"
	agentLoop    = "agent"
	wholeContext = "append_only"
	autoParser   = "auto"
)

// hasEnv reports whether something answers the model. Otherwise, a rollout of the agent loop is one reply.
func (c Config) hasEnv() bool { return c.Env.Kind != noEnv }

// usesLoop reports whether the agent loop plays.
func (c Config) usesLoop() bool { return c.Player.Or("player", agentLoop).Kind == agentLoop }

// fill gives the absent keys their defaults.
func (p *Plan) fill() {
	c := &p.Config
	c.Context = managerSections(c.Context)
	c.Search = c.Search.Or("search", "group")
	if c.Teacher.Given() {
		c.Teacher = c.Teacher.Or(c.Teacher.Path(), selfKind)
	}
	if (len(c.Reward) > 0 || p.hasProgram() || c.Teacher.Given()) && !c.Env.Given() {
		c.Env = c.Env.Or("env", noEnv)
	}
	if c.Parser.Given() {
		c.Parser = c.Parser.Or("parser", autoParser)
	}
	c.Run.Concurrency = cmp.Or(c.Run.Concurrency, wiring.DefaultConcurrency)
	c.Run.Retries = cmp.Or(c.Run.Retries, wiring.DefaultRetries)
	c.Run.GiveUpAfter = cmp.Or(c.Run.GiveUpAfter, 2*c.Run.Concurrency)
	c.Run.Drain = cmp.Or(c.Run.Drain, wiring.DefaultDrain)
	c.Run.OutageWait = cmp.Or(c.Run.OutageWait, wiring.DefaultOutageWait)
	c.Name = cmp.Or(c.Name, "run")
	c.Output.Dir = cmp.Or(c.Output.Dir, "runs/"+c.Name)
}

func (s Sampling) params() rollout.SamplingParams {
	out := rollout.DefaultSampling()
	if s.Temperature != nil {
		out.Temperature = *s.Temperature
	}
	if s.TopP != nil {
		out.TopP = *s.TopP
	}
	out.TopK, out.MinP = s.TopK, s.MinP
	return out
}
