package cli

import (
	"fmt"
	"reflect"
	"slices"

	"focus/cmd/internal/job"
	"focus/env"
	"focus/internal/config"
)

// otherSeed is added to the seed of the job, so that an environment without held-out problems makes
// other tasks than those that are trained.
const otherSeed = 1_000_000

// choice says how the tasks of a source were chosen.
type choice struct {
	// given says that --set names them, and heldOut that they are the environment's held-out problems.
	given, heldOut bool
	// shared says that they are those problems, but the job lacks `split: train` and so can play them too.
	shared bool
}

// evalJob is a job file while it is changed into an evaluation.
type evalJob struct {
	// user has the file with the overrides of the user, and set has all overrides.
	user *config.Document
	set  []string
}

// readEvalJob applies --set. Another data set keeps the keys that make prompts of its rows, because
// the model must be asked as it was in training.
func readEvalJob(file string, trained, set []string) (*evalJob, error) {
	name, text, err := job.Read(file)
	if err != nil {
		return nil, err
	}
	j := &evalJob{set: slices.Clone(trained)}
	j.user, err = config.Parse(name, text)
	if err != nil {
		return nil, err
	}
	for _, s := range trained {
		if err := j.user.Set(s); err != nil {
			return nil, err
		}
	}
	j.user.Adopt()
	for _, s := range set {
		s = j.user.Keeping(s, "tasks", "path", "subset", "split", "offset", "count")
		if err := j.user.Set(s); err != nil {
			return nil, err
		}
		j.set = append(j.set, s)
	}
	return j, nil
}

func (j *evalJob) add(format string, args ...any) {
	j.set = append(j.set, fmt.Sprintf(format, args...))
}

// supplyPolicy lets --model evaluate a job that has no policy, such as one that gets its policy from a trainer.
func (o *evalOptions) supplyPolicy(file string) error {
	if len(o.models) == 0 {
		return nil
	}
	j, err := readEvalJob(file, o.trained, o.set)
	if err != nil {
		return err
	}
	keys, err := j.user.Written()
	if err != nil {
		return err
	}
	if keys["policy"] == nil {
		o.trained = append(slices.Clone(o.trained), "policy=local")
	}
	return nil
}

// takeAboveOfJob lets the evaluation count as a success what the job does.
func (o *evalOptions) takeAboveOfJob(r *job.Registry, file string) error {
	j, err := readEvalJob(file, o.trained, o.set)
	if err != nil {
		return err
	}
	plan, err := job.Load(r, file, j.set)
	if err != nil {
		return err
	}
	o.above, err = plan.SolvedAbove()
	return err
}

// plan changes a job so that it evaluates a model. The keys of --set stay as they are.
func (o evalOptions) plan(r *job.Registry, file, model string) (*evaluation, error) {
	j, err := readEvalJob(file, o.trained, o.set)
	if err != nil {
		return nil, err
	}
	plan, err := job.Load(r, file, j.set)
	if err != nil {
		return nil, err
	}
	c := plan.Config
	e := &evaluation{model: model}
	if i := slices.IndexFunc(c.Mix, func(m job.Mixed) bool { return m.Tasks.Keys.Path != nil }); i >= 0 && j.user.Overridden("tasks.path") {
		return nil, fmt.Errorf("--set tasks: the source %s has a dataset of its own: name one for each source, as in --set mix.%d.tasks=test.parquet", c.Mix[i].Name, i)
	}
	if !o.keepSearch {
		j.add("search={kind: group, size: %d}", o.rollouts)
	}
	if !o.keepSearch && o.out != "" && c.Value.Given() {
		j.add("value=null") // so that a resume with --keep-search is another job, also if that search is a group
	}
	j.add("search.solved_above=%g", o.above)
	j.removeTraining(plan)
	if j.user.Overridden("tasks.count") && !o.countGiven {
		o.count = c.Tasks.Count
	}
	for i := range plan.Sources() {
		e.choices = append(e.choices, j.choose(r, plan, i, o.count))
	}
	if model != "" {
		if !usesLocalEngine(r, c.Policy) {
			return nil, fmt.Errorf("--model: the policy of the job is %s, whose server has the model: load the new weights there and leave out --model, or add --set policy=local", c.Policy.Kind)
		}
		j.add("policy.model=%q", model)
	}
	e.plan, err = job.Load(r, file, j.set)
	if err != nil {
		return nil, err
	}
	e.plan.Fewer = true
	e.plan.AnyCredit = true
	if !o.keepSearch {
		e.plan.Config.Value = config.Section{} // a value model only serves the search
	}
	e.plan.Config.Output.MaxMiB = 0
	return e, nil
}

// removeTraining takes out what serves only the training. Given turns and teachers would change
// the success that is measured, or cost time for nothing.
func (j *evalJob) removeTraining(plan *job.Plan) {
	c := plan.Config
	j.add("credit=rloo")
	if slices.ContainsFunc(plan.Sources(), func(s *job.Plan) bool { return s.Config.Tasks.Start.On() }) {
		j.add("tasks.start.root=true")
	}
	if c.Teacher.Given() {
		j.add("teacher=null")
	}
	for i, m := range c.Mix {
		if m.Teacher.Given() {
			j.add("mix.%d.teacher=null", i)
		}
	}
}

// holdsOut reports whether each source with this kind of environment leaves out its held-out problems.
func holdsOut(plan *job.Plan, kind string) bool {
	for _, s := range plan.Sources() {
		if e := s.Config.Env; e.Kind == kind && env.Split(e.Text("split")) != env.SplitTrain {
			return false
		}
	}
	return true
}

// choose lets source i play up to count tasks, each of them once, whatever its weight and epochs are.
func (j *evalJob) choose(r *job.Registry, plan *job.Plan, i, count int) choice {
	c := plan.Sources()[i].Config
	own := ""
	split := "env.split"
	if mix := plan.Config.Mix; len(mix) > 0 {
		own = fmt.Sprintf("mix.%d.", i)
		if mix[i].Env.Given() {
			split = own + split
		}
		j.add("tasks.count=0")
		j.add("%sweight=null", own)
	}
	given := func(key string) bool { return j.user.Overridden(key) || j.user.Overridden(own+key) }
	out := choice{given: slices.ContainsFunc([]string{"tasks.path", "tasks.subset", "tasks.split", "tasks.offset", split}, given)}
	if own == "" || !j.user.Overridden(own+"tasks.count") {
		j.add("%stasks.count=%d", own, count)
	}
	if c.Tasks.Epochs > 1 {
		j.add("%stasks.epochs=1", own)
	}
	if c.Tasks.MaxRest > 0 {
		j.add("%stasks.max_rest=0", own)
	}
	if c.Tasks.Path != nil {
		return out
	}
	if !given(split) && r.Envs.Key(c.Env, "split") == reflect.TypeFor[env.Split]() {
		out.heldOut = holdsOut(plan, c.Env.Kind)
		out.shared = !out.heldOut
		j.add("%s=heldout", split)
	}
	if !given("seed") {
		j.add("seed=%d", c.Seed+otherSeed)
	}
	return out
}

// usesLocalEngine reports whether a policy computes in the process of its job. A Go program may have put its own wrapper
// of the engine under the name tinylm, and such a kind has no description.
func usesLocalEngine(r *job.Registry, policy config.Section) bool {
	return job.KindOf(&r.Policies, policy).Embedded || policy.Kind == "tinylm"
}
