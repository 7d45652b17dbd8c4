package job

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"strings"

	"focus/cmd/internal/run/engine"
	"focus/cmd/internal/run/rundir"
	"focus/dataset"
	"focus/internal/config"
	"focus/internal/legacy"
	"focus/internal/notice"
	"focus/internal/runseed"
	"focus/internal/secret"
	"focus/policy"
	"focus/rollout"
)

// Plan is a job file whose keys are valid. No file, server or environment was used yet.
type Plan struct {
	Config Config
	// JSON is the job file with its overrides, as JSON with sorted keys and without the output
	// folder or secrets. The same job always gives the same bytes.
	JSON []byte
	// Notice gets lines about work that takes long before the job starts, such as a download.
	// It can be nil.
	Notice io.Writer
	// Warnings takes each warning of the job. All sources share it.
	Warnings *notice.Channel
	// Fewer says that there may be fewer tasks than tasks.count. Then all are played.
	Fewer bool
	// ForcesFolds lets each context manager fold once in a rollout, whatever its trigger says.
	ForcesFolds bool
	// PictureFolder is the default of tasks.picture_folder. Empty means the folder of the file.
	PictureFolder string
	// Rules is [rundir.Rules], or that of the release that began the run.
	Rules int
	// EarlierRewards is [rundir.File.EarlierRewards] of a run that is resumed or replayed.
	EarlierRewards bool
	// EarlierEpisodes is [rundir.File.EarlierEpisodes] of such a run.
	EarlierEpisodes bool
	// Source is the name of the source, in a plan of [Plan.Sources] of a mixture.
	Source string
	// Mode says where the tasks come from. Default: [Batch].
	Mode Mode
	// Trainer is a JSON object with what rewards get from the trainer beside its step. It is empty unless the
	// job trains, or evaluates for a trainer.
	Trainer string
	// Caller leads to the Python process that has the objects of the job. It is nil if there are none.
	Caller *net.UnixConn
	// Policy is used instead of that of the job file. It is open and probed, and the job does not close it.
	Policy policy.Policy
	// Workers play the tasks. Default: this process does.
	Workers Workers
	// Rollouts is the queue for the rollouts that a player hands out. Only that player knows its type. It is
	// nil unless a trainer can take them.
	Rollouts any

	// setsConcurrency and setsGiveUp say that the job has run.concurrency and run.give_up_after, so that they do not grow.
	setsConcurrency, setsGiveUp bool
	// opened is nil until the environment and the rewards of this source are open.
	opened *Needs

	registry *Registry
	secrets  secret.Found
	file     string
	// reused is the run whose replies are used again. It can be nil.
	reused *reused
	// predecessors is stored as [rundir.File].Predecessors.
	predecessors []string
	// fixedVariables refuses a run whose objects read variables with other values. By default that is a warning.
	fixedVariables bool
	// keepsReusedDecisions is for a resumed run that an older release has begun with the decisions of another run.
	keepsReusedDecisions bool
	// rootWeights has the weights that the run has fixed already, by source.
	rootWeights map[string]rundir.RootWeight
	// resumed is the folder of the run that is continued, or empty.
	resumed string
	// startsRun says that the plan begins a new run. That of a worker or a replay does not.
	startsRun bool
	// written is JSON as the user has it now, also if a resumed run began with other free keys.
	written []byte
}

// Load reads a job file and applies overrides of the form "key.path=value".
func Load(r *Registry, file string, set []string) (*Plan, error) {
	name, text, err := Read(file)
	if err != nil {
		return nil, err
	}
	return parse(r, name, filepath.Dir(name), text, set)
}

// Read returns the name of a job in errors, and its text. [os.DevNull] is a job that has only overrides.
func Read(file string) (name string, text []byte, err error) {
	if file == os.DevNull {
		return "the job", []byte("{}"), nil
	}
	text, err = os.ReadFile(file)
	if err != nil {
		return "", nil, fmt.Errorf("read job file: %w", err)
	}
	return file, text, nil
}

// Parse is [Load] for a text. Errors begin with name.
func Parse(r *Registry, name string, text []byte, set []string) (*Plan, error) {
	return parse(r, name, ".", text, set)
}

// document returns the text of a job with its overrides.
func (r *Registry) document(name string, text []byte, set []string) (*config.Document, error) {
	doc, err := config.Parse(name, text)
	if err != nil {
		return nil, err
	}
	doc.Advise = r.adviseKey
	for _, s := range set {
		if err := doc.Set(s); err != nil {
			return nil, err
		}
	}
	return doc, nil
}

func parse(r *Registry, name, dir string, text []byte, set []string) (*Plan, error) {
	doc, err := r.document(name, text, set)
	if err != nil {
		return nil, err
	}
	p := &Plan{Rules: rundir.Rules, Mode: Batch{}, Workers: thisProcess{}, registry: r, file: name}
	ambiguous := r.findBeside(doc, dir)
	cut := doc.CutTexts()
	if err := doc.Decode(&p.Config); err != nil {
		return nil, err
	}
	p.Warnings = notice.New(p.Config.Warnings)
	p.Warnings.WarnEach(notice.AmbiguousPath, ambiguous...)
	p.Warnings.WarnEach(notice.TextCut, cut...)
	p.setsConcurrency = p.Config.Run.Concurrency != 0
	p.setsGiveUp = p.Config.Run.GiveUpAfter != 0
	p.fill()
	p.limitProcesses()
	p.Config.Credit = p.Config.Credit.Or("credit", p.pairedCredit())
	errs := []error{checkMix(p.Config.Mix), p.Config.Warnings.Validate()}
	for _, s := range p.Sources() {
		errs = append(errs, s.named(errors.Join(s.Config.Validate(), s.checkStart())), s.named(s.checkProgram()), s.check())
	}
	if err := doc.Named(config.Join(errs...)); err != nil {
		return nil, err
	}
	p.JSON, err = doc.JSON("output")
	if err != nil {
		return nil, err
	}
	p.JSON, p.secrets = secret.Redact(p.JSON)
	p.written = AsYAML(p.JSON)
	return p, nil
}

// pairedCredit returns the estimator that was published with the strategy. It ignores errors in
// the strategy, which check reports.
func (p *Plan) pairedCredit() string {
	s, err := p.registry.Strategies.Build(Deps{Seed: p.Config.Seed}, p.Config.Search)
	if err != nil || !p.registry.Estimators.Has(s.Credit) {
		return "grpo"
	}
	return s.Credit
}

// SolvedAbove returns the reward above which a rollout of the job is a success.
func (p *Plan) SolvedAbove() (float64, error) {
	keys, err := p.registry.Strategies.JSON(p.Config.Search)
	return dataset.Metadata{StrategyParams: keys}.SolvedAbove(), err
}

// Sampling returns the temperature and the truncation of the job.
func (p *Plan) Sampling() rollout.SamplingParams { return p.Config.Sampling.params() }

// check reads the keys of every section.
func (p *Plan) check() error {
	c, r := p.Config, p.registry
	var errs []error
	if c.Env.Given() {
		errs = append(errs, r.Envs.Check(c.Env))
	}
	if c.Policy.Given() {
		errs = append(errs, r.Policies.Check(c.Policy))
	}
	if c.Teacher.Given() {
		errs = append(errs, r.teachers.Check(c.Teacher))
	}
	if c.Parser.Given() {
		errs = append(errs, r.Parsers.Check(c.Parser))
	}
	if c.Value.Given() {
		errs = append(errs, r.Values.Check(c.Value))
	}
	for _, s := range c.Reward {
		errs = append(errs, r.Rewards.Check(s))
	}
	for _, s := range c.Context {
		errs = append(errs, r.Managers.Check(s))
	}
	errs = append(errs,
		r.Players.Check(c.Player.Or("player", agentLoop)),
		r.Strategies.Check(c.Search),
		r.Estimators.Check(c.Credit),
	)
	return config.Join(errs...)
}

// notices returns the value for the field Notice of a kind, which carries the warnings too.
func (p *Plan) notices() io.Writer { return p.Warnings.Beside(p.Notice) }

// singleReply reports whether each rollout of a source is one reply.
func (p *Plan) singleReply() bool { return !p.Config.hasEnv() && !p.hasProgram() }

// Hiding returns a context in which the secrets of the job are hidden in errors and logs.
func (p *Plan) Hiding(ctx context.Context) context.Context {
	return secret.With(ctx, append(secret.OfEnviron(), p.secrets.Values...)...)
}

// RunID returns the id of the run. The same job always has the same id.
func (p *Plan) RunID() rollout.RunID { return p.Mode.runID(p) }

func (p *Plan) seed() engine.Seed { return runseed.Of(p.Config.Seed) }

// Out returns the folder of the run: that of the flag, or that of the job file.
func (p *Plan) Out(flag string) string {
	return cmp.Or(flag, strings.TrimRight(p.Config.Output.Dir, "/"))
}

var notInYAML = regexp.MustCompile(`[\x7f-\x9f\x{fffe}\x{ffff}]`)

// AsYAML escapes the characters of a JSON text that YAML refuses, or reads as the end of a line.
func AsYAML(text []byte) []byte {
	return notInYAML.ReplaceAllFunc(text, func(c []byte) []byte { return fmt.Appendf(nil, `\u%04x`, bytes.Runes(c)[0]) })
}

// Legacy returns the behaviours of earlier releases that the run keeps.
func (p *Plan) Legacy() legacy.Behaviors {
	return rundir.Legacy(p.Rules, p.EarlierRewards, p.EarlierEpisodes)
}
