package cmd

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/tidwall/gjson"

	"focus/agent"
	"focus/cmd/internal/job"
	"focus/cmd/internal/job/kinds"
	"focus/env"
	"focus/env/reward"
	"focus/internal/config"
	"focus/internal/config/unmade"
	"focus/search"
	"focus/search/credit"
)

// goJobName begins the errors of a [Job], as the name of a job file does.
const goJobName = "cmd.Job"

// goKeys is the section of a Go value. It only describes the value to the readers of the run.
type goKeys struct {
	Name        string   `yaml:"name"`
	SolvedAbove *float64 `yaml:"solved_above"`
}

// plan writes the job as a job file in which each Go value is a kind. From there on, it is a job like any other.
func (j Job) plan() (*job.Plan, error) {
	text := []byte(j.Keys)
	if strings.TrimSpace(j.Keys) == "" {
		text = []byte("{}")
	}
	doc, err := config.Parse(goJobName, text)
	if err != nil {
		return nil, err
	}
	written, err := doc.JSON()
	if err != nil {
		return nil, err
	}
	if err := j.check(written); err != nil {
		return nil, doc.Named(err)
	}
	r := Builtin()
	if j.Register != nil {
		j.Register(r)
	}
	keys := agentKeys(j.Agent)
	maps.Copy(keys, j.register(r))
	set, err := overrides(keys, written)
	if err != nil {
		return nil, doc.Named(err)
	}
	return job.Parse(r, goJobName, text, set)
}

// check reports the mistakes in the fields. written is Keys as JSON.
func (j Job) check(written []byte) error {
	var errs []error
	refuse := func(wrong bool, text string) {
		if wrong {
			errs = append(errs, errors.New(text))
		}
	}
	a := j.Agent
	errs = append(errs, unmade.Check(a.Policy), unmade.Check(a.Env))
	refuse(j.OnError != "" && a.Env == nil && len(j.Rewards) == 0, "OnError: is for Rewards and Agent.Env; give a part in Keys the key on_error instead")
	refuse(a.Replies != nil, "Agent.Replies: the run has its own log of replies; wrap Agent.Policy instead")
	refuse(a.RowTools, "Agent.RowTools: the run sees whether its tasks have tools; leave it out")
	refuse(a.BranchPoints != nil, "Agent.BranchPoints: set BranchPoints of the search.Strategy instead")
	refuse(a.IgnoreInGiven != nil, "Agent.IgnoreInGiven: write tasks.start.ignore in Keys instead")
	refuse(a.ForceFolds, "Agent.ForceFolds: forced folds are for a rehearsal, and must not be trained; leave it out")
	refuse(a.EnvIgnoresSegments, "Agent.EnvIgnoresSegments: a run knows this only of the built-in environments; leave it out")
	refuse(a.Env != nil && gjson.GetBytes(written, "mix").Exists(), "Agent.Env: each source of a mixture opens its own environment; add yours with RegisterEnv and use a job file")
	refuse(j.Credit.Method == nil && !isZero(j.Credit.Options), "Credit.Method: is missing; for groups, use credit.Chain{Base: credit.BaseRLOO}")
	refuse(len(j.Rewards) > 0 && gjson.GetBytes(written, "mix").Exists(), "Rewards: each source of a mixture has its own rewards; add yours with Register and name them in Keys")
	for i, r := range j.Rewards {
		refuse(r.Name == "" || r.Score == nil, fmt.Sprintf("Rewards[%d]: needs Name and Score; reward.Func makes a reward of a function", i))
		refuse(j.rewardIndex(r.Name) < i, fmt.Sprintf("Rewards[%d]: an earlier reward has the name %q too; set its Name", i, r.Name))
	}
	if j.Search != nil {
		if err := j.Search.Validate(); err != nil {
			errs = append(errs, fmt.Errorf("search: %w", err))
		}
	}
	return errors.Join(errs...)
}

// agentKeys returns the keys of a job file for the settings of an agent that are not zero.
func agentKeys(a agent.Config) map[string]any {
	s := a.Sampling
	keys := map[string]any{
		"seed":           a.Seed,
		"arrays":         a.Arrays,
		"sampling.top_p": s.TopP,
		"sampling.top_k": s.TopK,
		"sampling.min_p": s.MinP,
	}
	maps.Copy(keys, job.AgentKeys(a))
	maps.DeleteFunc(keys, func(_ string, v any) bool { return isZero(v) })
	// As in agent.New, a temperature of 0 beside another parameter is greedy sampling, and not the default.
	if s.Temperature != 0 || s.TopP != 0 || s.TopK != 0 || s.MinP != 0 {
		keys["sampling.temperature"] = s.Temperature
	}
	for key, value := range keys {
		if duration, ok := value.(time.Duration); ok {
			keys[key] = duration.String()
		}
	}
	return keys
}

// register adds each Go value to r as the kind go, and returns the sections that name them.
func (j Job) register(r *Registry) map[string]any {
	sections := map[string]any{}
	lend(sections, "policy", &r.Policies, j.Agent.Policy)
	if e := j.Agent.Env; e != nil {
		kind := job.Kind{Name: kinds.GoKind, Borrowed: true}
		job.Register(&r.Envs, kind, func(job.Deps, kinds.EnvKeys[goKeys]) (env.Env, error) { return e, nil })
		sections["env"] = j.scoringSection(fmt.Sprintf("%T", e))
	}
	lend(sections, "context", &r.Managers, j.Agent.Context)
	lend(sections, "parser", &r.Parsers, j.Agent.Parser)
	if j.Search != nil {
		s := j.Search.Strategy()
		registerGo(&r.Strategies, func() (search.Strategy, error) { return s, nil })
		sections["search"] = map[string]any{"kind": kinds.GoKind, "name": s.Name, "solved_above": s.SolvedAbove()}
	}
	if j.Credit.Method != nil {
		registerGo(&r.Estimators, j.estimator)
		sections["credit"] = map[string]any{"kind": kinds.GoKind, "name": j.Credit.ID()}
	}
	if len(j.Rewards) > 0 {
		sections["reward"] = j.registerRewards(r)
	}
	if j.Value != nil {
		kind := job.Kind{Name: kinds.GoKind, Borrowed: true, ReadsEpisode: true}
		job.Register(&r.Values, kind, func(job.Deps, goKeys) (ValueModel, error) { return job.ValueInGo(j.Value), nil })
		sections["value"] = map[string]any{"kind": kinds.GoKind}
	}
	return sections
}

// registerRewards adds the kind go of rewards, and returns one section for each reward.
func (j Job) registerRewards(r *Registry) (sections []map[string]any) {
	kinds.RegisterReward(r, kinds.GoKind, "", func(keys goKeys) (reward.Reward, error) {
		lent := j.Rewards[j.rewardIndex(keys.Name)]
		lent.Close = nil
		return lent, nil
	})
	for _, one := range j.Rewards {
		sections = append(sections, j.scoringSection(one.Name))
	}
	return sections
}

// scoringSection returns the section of a Go value that gives rewards.
func (j Job) scoringSection(name string) map[string]any {
	section := map[string]any{"kind": kinds.GoKind, "name": name}
	if j.OnError != "" {
		section["on_error"] = j.OnError
	}
	return section
}

func (j Job) rewardIndex(name string) int {
	return slices.IndexFunc(j.Rewards, func(r reward.Reward) bool { return r.Name == name })
}

// lend registers a part that is ready for use and adds its section, unless the part is nil.
func lend[T any](sections map[string]any, key string, registry *config.Registry[job.Deps, T], part T) {
	if any(part) == nil {
		return
	}
	registerGo(registry, func() (T, error) { return part, nil })
	sections[key] = map[string]any{"kind": kinds.GoKind, "name": fmt.Sprintf("%T", part)}
}

func registerGo[T any](registry *config.Registry[job.Deps, T], build func() (T, error)) {
	job.Register(registry, job.Kind{Name: kinds.GoKind, Borrowed: true}, func(job.Deps, goKeys) (T, error) { return build() })
}

// estimator returns Credit with the defaults of a job file.
func (j Job) estimator() (Estimator, error) {
	e := j.Credit
	if isZero(e.Options) {
		e.Options = credit.DefaultOptions()
	}
	return job.EstimatorOf(e, nil), e.Validate()
}

// overrides returns the keys in the form of --set. It refuses those that the JSON written has too.
func overrides(keys map[string]any, written []byte) (set []string, _ error) {
	var errs []error
	for _, key := range slices.Sorted(maps.Keys(keys)) {
		if gjson.GetBytes(written, key).Exists() {
			errs = append(errs, fmt.Errorf("%s: is set by a field and in Keys: remove one of them", key))
		}
		value, err := json.Marshal(keys[key])
		if err != nil {
			errs = append(errs, fmt.Errorf("%s: %w", key, err))
		}
		set = append(set, key+"="+string(value))
	}
	return set, errors.Join(errs...)
}

func isZero(v any) bool { return reflect.ValueOf(v).IsZero() }
