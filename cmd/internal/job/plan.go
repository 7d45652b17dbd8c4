package job

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"strings"

	"focus/dataset"
	"focus/internal/batch/engine"
	"focus/internal/batch/rundir"
	"focus/internal/config"
	"focus/internal/fault/notice"
	"focus/internal/fault/secret"
	"focus/internal/resume/runseed"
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
	// Fewer allows a source to have fewer tasks than tasks.count asks for. The job then plays all tasks that there are.
	Fewer bool
	// AnyCredit says that nobody reads the advantages, so the estimator must refuse no search.
	AnyCredit bool
	// ForcesFolds lets each context manager fold once in a rollout, whatever its trigger says.
	ForcesFolds bool
	// PictureFolder is the default of tasks.picture_folder. Empty means the folder of the dataset's file.
	PictureFolder string
	// Source is the name of the source that this plan describes, if the plan comes from [Plan.Sources] of a mixture.
	// Otherwise it is empty.
	Source string
	// Mode says where the tasks come from. Default: [Batch].
	Mode Mode
	// Trainer is a JSON object with the values that reward functions get from the trainer, apart from its step. It is
	// empty unless the job trains, or evaluates for a trainer.
	Trainer string
	// Caller is the connection to the user's Python process, in which the job's Python objects live. It is nil if the
	// job has no such objects.
	Caller *net.UnixConn
	// FromPython says that the user has written the job as arguments in Python, and not as a file. Advice names those.
	FromPython bool
	// Policy replaces the policy that the job file names, if it is not nil. It must be open and probed, and the job
	// does not close it.
	Policy policy.Policy
	// Workers play the tasks. Default: this process does.
	Workers Workers
	// Rollouts is the queue from which a trainer takes rollouts in order to start their agent programs itself. Only the
	// player that fills the queue knows its type. It is nil unless a trainer can take rollouts.
	Rollouts any

	// setsConcurrency and setsGiveUp say that the user has set run.concurrency and run.give_up_after. Only the defaults
	// of these keys grow during a run.
	setsConcurrency, setsGiveUp bool
	// openedNeeds is what the environment and the rewards of this source ask of the job. It is nil until they are open.
	openedNeeds *Needs

	// given has the values that a Go program has given, and parts has those of them for which a section stands.
	given Given
	parts map[config.Section]any

	registry *Registry
	secrets  secret.Found
	file     string
	// reused is the run whose replies are used again. It can be nil.
	reused *reused
	// predecessors names the folders of unfinished earlier runs whose replies this run may use. run.json stores the
	// list.
	predecessors []string
	// fixedVariables says that resuming is refused if the user's Python objects read variables whose values have
	// changed since the run began. Otherwise the job's section `warnings` can accept such a change.
	fixedVariables bool
	// rootWeights has the weight of the trees of each source, as far as a run that has begun has fixed it. The key is
	// the name of the source.
	rootWeights map[string]rundir.RootWeight
	// resumed is the folder of the run that is continued, or empty.
	resumed string
	// written is the job as the user has it now, as JSON. It differs from the field JSON if a resumed run began with
	// other values of keys that may change.
	written []byte
}

// Load reads a job file and applies overrides of the form "key.path=value".
func Load(r *Registry, file string, set []string) (*Plan, error) {
	name, text, err := Read(file)
	if err != nil {
		return nil, err
	}
	p := &Plan{registry: r, file: name}
	return p.parse(filepath.Dir(name), text, set)
}

// Read returns the text of a job file, and the name by which errors refer to it. The file [os.DevNull] stands for an
// empty job, which consists only of overrides.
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

// Parse reads a job from a text, and applies overrides as [Load] does. Errors begin with name.
func Parse(r *Registry, name string, text []byte, set []string) (*Plan, error) {
	p := &Plan{registry: r, file: name}
	return p.parse(".", text, set)
}

// document parses the text of a job, and applies the overrides to it.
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
	return doc, doc.CheckSwitches()
}

// parse completes a plan that has only its registry, its name and its given values. dir is the folder of the job file.
func (p *Plan) parse(dir string, text []byte, set []string) (*Plan, error) {
	doc, err := p.registry.document(p.file, text, set)
	if err != nil {
		return nil, err
	}
	p.Mode = Batch{}
	p.Workers = thisProcess{}
	ambiguous := p.registry.findBeside(doc, dir)
	misread := doc.Misread("policy.path") // the replies of the policy scripted
	if err := doc.Decode(&p.Config); err != nil {
		return nil, err
	}
	if err := p.takeGiven(doc); err != nil {
		return nil, doc.Named(err)
	}
	p.Warnings = notice.New(p.Config.Warnings)
	p.Warnings.WarnEach(notice.AmbiguousPath, ambiguous...)
	p.Warnings.Add(misread...)
	p.setsConcurrency = p.Config.Run.Concurrency != 0
	p.setsGiveUp = p.Config.Run.GiveUpAfter != 0
	p.fill()
	p.limitProcesses()
	if isDefault := p.chooseCredit(); isDefault {
		p.warnOfUnusedDeviation()
	}
	errs := []error{checkMix(p.Config.Mix), p.Config.Warnings.Validate()}
	for _, s := range p.Sources() {
		errs = append(errs, s.withSourceName(errors.Join(s.Config.Validate(), s.checkStart())), s.withSourceName(s.checkProgram()), s.checkSections())
	}
	if err := doc.Named(config.Join(errs...)); err != nil {
		return nil, err
	}
	p.JSON, err = doc.JSON("output")
	if err != nil {
		return nil, err
	}
	p.JSON, err = p.given.AddTo(p.JSON)
	if err != nil {
		return nil, err
	}
	p.JSON, p.secrets = secret.Redact(p.JSON)
	p.written = p.JSON
	return p, nil
}

// SolvedAbove returns the reward above which a rollout of the job is a success.
func (p *Plan) SolvedAbove() (float64, error) {
	keys, err := p.searchKeys()
	return dataset.Metadata{StrategyParams: keys}.SolvedAbove(), err
}

// Sampling returns the sampling parameters of the job: temperature, top_p, top_k and min_p.
func (p *Plan) Sampling() rollout.SamplingParams { return p.Config.Sampling.params() }

// checkSections reports the wrong keys in each section of the job that names a kind.
func (p *Plan) checkSections() error {
	c, r := p.Config, p.registry
	var errs []error
	type checker interface{ Check(config.Section) error }
	check := func(kinds checker, sections ...config.Section) {
		for _, s := range sections {
			if !p.isGiven(s) {
				errs = append(errs, kinds.Check(s))
			}
		}
	}
	checkIfWritten := func(kinds checker, s config.Section) {
		if s.Given() {
			check(kinds, s)
		}
	}
	checkIfWritten(&r.Envs, c.Env)
	checkIfWritten(&r.Policies, c.Policy)
	checkIfWritten(&r.teachers, c.Teacher)
	checkIfWritten(&r.Parsers, c.Parser)
	checkIfWritten(&r.Values, c.Value)
	check(&r.Rewards, c.Reward...)
	check(&r.Managers, c.Context...)
	check(&r.Players, c.Player.Or("player", agentLoop))
	check(&r.Strategies, c.Search)
	check(&r.Estimators, c.Credit)
	return config.Join(errs...)
}

// progress returns Notice, and never nil.
func (p *Plan) progress() io.Writer { return cmp.Or(p.Notice, io.Discard) }

// singleReply reports whether each rollout of a source is one reply.
func (p *Plan) singleReply() bool { return !p.Config.hasEnv() && !p.hasProgram() }

// Hiding returns a context with which the secrets of the job and of the environment variables are masked in errors and
// logs.
func (p *Plan) Hiding(ctx context.Context) context.Context {
	return secret.With(ctx, append(secret.OfEnviron(), p.secrets.Values...)...)
}

// RunID returns the id of the run. The same job always has the same id.
func (p *Plan) RunID() rollout.RunID { return p.Mode.runID(p) }

func (p *Plan) seed() engine.Seed { return runseed.Of(p.Config.Seed) }

// Out returns the folder of the run: the value of the flag --out, or else output.dir of the job.
func (p *Plan) Out(flag string) string {
	return cmp.Or(flag, strings.TrimRight(p.Config.Output.Dir, "/"))
}
