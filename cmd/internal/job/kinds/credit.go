package kinds

import (
	"errors"
	"fmt"
	"maps"
	"slices"

	"focus/cmd/internal/job"
	"focus/cmd/internal/job/method"
	"focus/internal/batch/rewind"
	"focus/internal/batch/shaping"
	"focus/internal/batch/wiring"
	"focus/internal/config"
	"focus/internal/config/defaults"
	"focus/search/credit"
)

// EstimatorOf returns the estimator of a method with its options.
func EstimatorOf(e credit.Estimator) job.Estimator { return job.EstimatorOf(e, nil) }

// RegisterEstimator implements [focus/cmd.RegisterEstimator].
func RegisterEstimator[C any](r *job.Registry, kind, doc string, build func(C) (job.Estimator, error)) {
	config.Register(&r.Estimators, kind, doc, func(_ job.Deps, c C) (job.Estimator, error) {
		e, err := build(c)
		if err == nil && e.Method != nil {
			// A method that cannot work would otherwise fail only when the first group has been played.
			err = credit.Estimator{Method: e.Method, Options: credit.DefaultOptions()}.Validate()
		}
		return e, err
	})
}

// RegisterMethod implements [focus/cmd.RegisterMethod].
func RegisterMethod[M credit.Method](r *job.Registry, kind, doc string, defaults M) {
	config.RegisterDefaults(&r.Estimators, kind, doc, methodConfig[M]{defaults, credit.DefaultOptions()},
		func(_ job.Deps, c methodConfig[M]) (job.Estimator, error) { return EstimatorOf(c.estimator()), nil })
}

// registerCredit adds the estimators that come with focus.
func registerCredit(r *job.Registry) {
	registerBase(r, "grpo", "reward minus the mean of the group, divided by its standard deviation (GRPO)")
	registerBase(r, "drgrpo", "reward minus the mean of the group (Dr. GRPO)")
	registerBase(r, "rloo", "reward minus the mean of the other rollouts of the group (RLOO)")
	job.RegisterDefaults(&r.Estimators, criticKind, criticConfig{credit.DefaultOptions()}, critic)
	registerNamed[credit.Broadcast](r, "broadcast", "every edge of a rollout gets the advantage of the whole rollout")
	registerNamed[credit.Redistribute](r, "redistribute", "an edge gets the mean advantage of the rollouts through it")
	registerNamed[credit.TreeGRPO](r, "tree-grpo", "compares a rollout with those of its subtree and with all of its task (Tree-GRPO)")
	registerNamed[credit.Subgroup](r, "subgroup", "compares a rollout with the others below each of its ancestors (TreePO)")
	registerNamed[credit.TD](r, "td", "the value at the end of an edge minus the value at its start (SPO, VinePPO)")
	registerNamed[credit.Pairs](r, "pairs", "compares a branch with its twin and with the other pairs; unbiased")
	registerNamed[credit.GAE](r, "gae", "generalised advantage estimation along each rollout")
	registerNamed[credit.TreeRL](r, "treerl", "compares the value of a node with those of the root and of its parent (TreeRL)")
	registerNamed[credit.Shrunk](r, "shrunk", "td, with the value of a node drawn towards that of its parent")
	fold := foldConfig{credit.DefaultFoldShape(), shaping.DefaultFoldRules(), credit.DefaultOptions()}
	config.RegisterDefaults(&r.Estimators, "fold", "the advantage of the rollout, with penalties for turns that manage the context badly (FoldGRPO)", fold,
		func(_ job.Deps, c foldConfig) (job.Estimator, error) {
			return job.EstimatorOf(c.estimator(), &c.Rules), nil
		})
	mistake := mistakeConfig{Method: credit.Mistake{Base: credit.BaseGRPO, Penalty: 1}, Options: credit.DefaultOptions()}
	job.RegisterDefaults(&r.Estimators, job.Kind{Name: "mistake", Doc: "punishes the turn that a reward or a judge names as the mistake, and no other turn of that rollout", LearnsFromEqualRewards: true}, mistake,
		func(d job.Deps, c mistakeConfig) (job.Estimator, error) { return c.build(d) })
	config.RegisterDefaults(&r.Estimators, "distill", "for each token, the logprob of the `teacher` minus that of the policy; needs no reward", distillConfig{credit.DefaultOptions()}, distill)
	config.RegisterDefaults(&r.Estimators, "combine", "a weighted sum of estimators", combineConfig{Options: credit.DefaultOptions()},
		func(d job.Deps, c combineConfig) (job.Estimator, error) { return c.estimator(r, d) })
	job.RegisterDefaults(&r.Estimators, job.Kind{Name: "python", Doc: "advantages for rollouts or their turns, from a function that you have written in Python", PathIsFile: true, InPython: true, LearnsFromEqualRewards: true},
		pythonCreditConfig{Options: credit.DefaultOptions()}, func(d job.Deps, c pythonCreditConfig) (job.Estimator, error) {
			m, err := job.MethodsOf(d).NewCredit(d.Context, c.Code)
			return EstimatorOf(credit.Estimator{Method: m, Options: c.Options}), err
		})
}

// pythonCreditConfig is the configuration of an estimator in Python.
type pythonCreditConfig struct {
	Code    method.Config  `yaml:",inline"`
	Options credit.Options `yaml:",inline"`
}

func (c pythonCreditConfig) Validate() error {
	errs := []error{c.Code.Validate(), c.Options.Validate()}
	own, usual := c.Options, credit.DefaultOptions()
	isSet := map[string]bool{"gamma": own.Gamma != usual.Gamma, "ddof": own.DDof != usual.DDof, "eps": own.Eps != usual.Eps, "singleton": own.Singleton != usual.Singleton}
	for _, key := range slices.Sorted(maps.Keys(isSet)) {
		if isSet[key] {
			errs = append(errs, fmt.Errorf("%s: is only for the built-in formulas. To pass it to your function, write args: {%[1]s: …}", key))
		}
	}
	return errors.Join(errs...)
}

// registerBase adds an estimator that compares independent rollouts.
func registerBase(r *job.Registry, kind, doc string) {
	job.RegisterDefaults(&r.Estimators, job.Kind{Name: kind, Doc: doc, PerRollout: true}, baseConfig{credit.DefaultOptions()}, func(_ job.Deps, c baseConfig) (job.Estimator, error) {
		return EstimatorOf(credit.Estimator{Method: wiring.MethodNamed(kind), Options: c.Options}), nil
	})
}

type baseConfig struct {
	credit.Options `yaml:",inline"`
}

type methodConfig[M credit.Method] struct {
	Method  M              `yaml:",inline"`
	Options credit.Options `yaml:",inline"`
}

func (c methodConfig[M]) estimator() credit.Estimator {
	return credit.Estimator{Method: c.Method, Options: c.Options}
}

func (c methodConfig[M]) Validate() error { return c.estimator().Validate() }

// foldConfig is the configuration of fold; see [credit.FoldShape] and
// [shaping.FoldRules].
type foldConfig struct {
	Shape   credit.FoldShape  `yaml:",inline"`
	Rules   shaping.FoldRules `yaml:",inline"`
	Options credit.Options    `yaml:",inline"`
}

func (c foldConfig) estimator() credit.Estimator {
	return credit.Estimator{Method: c.Shape, Options: c.Options}
}

func (c foldConfig) Validate() error {
	return errors.Join(c.estimator().Validate(), c.Rules.Validate())
}

// mistakeConfig is the configuration of mistake; see [credit.Mistake].
type mistakeConfig struct {
	Method credit.Mistake `yaml:",inline"`
	// Judge is a model behind a chat API that names the turn of the mistake, where no reward does. It reads
	// every failed rollout. Default: that of `search: rewind`, or none.
	Judge   *rewind.JudgeConfig `yaml:"judge"`
	Options credit.Options      `yaml:",inline"`
}

func (c mistakeConfig) estimator() credit.Estimator {
	return credit.Estimator{Method: c.Method, Options: c.Options}
}

func (c mistakeConfig) Validate() error {
	return errors.Join(c.estimator().Validate(), validateJudge(c.Judge))
}

func (c mistakeConfig) build(d job.Deps) (_ job.Estimator, err error) {
	if c.Judge != nil {
		err = job.UseCreditJudge(d, *c.Judge)
	}
	return EstimatorOf(c.estimator()), err
}

// combineConfig is the configuration of combine; see [credit.Combine].
type combineConfig struct {
	// Terms is the list of estimators that are added up. At least one is required.
	Terms          []termConfig `yaml:"terms"`
	credit.Options `yaml:",inline"`
}

// termConfig is a term of combine.
type termConfig struct {
	// Weight is the number that the advantages of this estimator are multiplied with. It
	// may be negative. Default 1.
	Weight *float64 `yaml:"weight" default:"1"`
	// Method is the estimator, such as td. Options like gamma are set beside terms and
	// not here. Required.
	Method config.Section `yaml:"method"`
}

// Methods returns the estimators of the terms, for [job.Describe].
func (c combineConfig) Methods() (all []config.Section) {
	for _, t := range c.Terms {
		all = append(all, t.Method)
	}
	return all
}

func (c combineConfig) Validate() error {
	errs := []error{c.Options.Validate()}
	if len(c.Terms) == 0 {
		errs = append(errs, errors.New("terms: needs at least one"))
	}
	for i, t := range c.Terms {
		if !t.Method.Given() {
			errs = append(errs, fmt.Errorf("terms[%d].method: is missing: name an estimator, for example `method: td`", i))
		}
	}
	return errors.Join(errs...)
}

func (c combineConfig) estimator(r *job.Registry, d job.Deps) (job.Estimator, error) {
	var sum credit.Combine
	var rules *shaping.FoldRules
	var errs []error
	taught := job.Distill{Only: true}
	for i, t := range c.Terms {
		built, err := r.Estimators.Build(d, t.Method)
		if err != nil {
			errs = append(errs, err)
			continue
		}
		if built.Fold != nil {
			if rules != nil && *rules != *built.Fold {
				errs = append(errs, fmt.Errorf("terms[%d]: has other penalties than an earlier fold term: all fold terms need the same", i))
			}
			rules = built.Fold
		}
		switch {
		case built.Method == nil || built.Options == nil:
			errs = append(errs, fmt.Errorf("terms[%d]: %q cannot be added to other estimators", i, t.Method.Kind))
			continue
		case *built.Options != credit.DefaultOptions():
			errs = append(errs, fmt.Errorf("terms[%d]: has options of its own: write them beside terms, where they count for all terms", i))
		}
		term := credit.Term{Weight: *defaults.Fill(t).Weight, Method: built.Method}
		sum.Terms = append(sum.Terms, term)
		own := job.DistillOf(built)
		taught = job.Distill{Weight: taught.Weight + term.Weight*own.Weight, Only: taught.Only && own.Only}
	}
	if taught.Weight != 0 && c.DropZeroSpread {
		errs = append(errs, errDropsTeaching)
	}
	if err := errors.Join(errs...); err != nil {
		return job.Estimator{}, err
	}
	out := credit.Estimator{Method: sum, Options: c.Options}
	return job.Distilling(job.EstimatorOf(out, rules), taught), out.Validate()
}

// registerNamed adds a built-in method with its defaults.
func registerNamed[M credit.Method](r *job.Registry, kind, doc string) {
	RegisterMethod(r, kind, doc, wiring.MethodNamed(kind).(M))
}
