package job

import (
	"errors"

	"focus/internal/batch/teacher"
	"focus/internal/config"
	"focus/policy"
)

// teacherConfig is the configuration of a teacher: the keys of its kind of policy, together with the keys that every
// teacher has.
type teacherConfig[C any] struct {
	Own  C            `yaml:",inline"`
	Keys teacher.Keys `yaml:",inline"`
}

func (c teacherConfig[C]) Validate() error {
	if own, ok := any(c.Own).(interface{ Validate() error }); ok {
		return errors.Join(own.Validate(), c.Keys.Validate())
	}
	return c.Keys.Validate()
}

func (c teacherConfig[C]) keys() teacher.Keys { return c.Keys }

// RegisterPolicy registers a kind of model for both sections `policy` and `teacher`.
func RegisterPolicy[C any](r *Registry, kind Kind, defaults C, build func(Deps, C) (policy.Policy, error)) {
	RegisterDefaults(&r.Policies, kind, defaults, build)
	RegisterDefaults(&r.teachers, kind, teacherConfig[C]{Own: defaults}, func(d Deps, c teacherConfig[C]) (policy.Policy, error) { return build(d, c.Own) })
}

// RegisterSecondPolicyName lets a policy or a teacher write name for the kind first.
func RegisterSecondPolicyName(r *Registry, name, doc, first string) {
	config.RegisterSecondName(&r.Policies, name, doc, first)
	config.RegisterSecondName(&r.teachers, name, doc, first)
}

// selfKind is the kind of a teacher that is the policy itself, with a hint.
const selfKind = "self"

// teacherKeys returns the keys that every teacher has, such as hint and top_k. The result is zero if the source has no
// teacher.
func (p *Plan) teacherKeys() (k teacher.Keys) {
	if c, ok := p.registry.teachers.Keys(p.Config.Teacher).(interface{ keys() teacher.Keys }); ok {
		k = c.keys()
	}
	return k
}

// distills reports whether the advantage estimator of the job uses the logprobs of a teacher.
func (p *Plan) distills() bool {
	e, err := build(p, &p.registry.Estimators, Deps{}, p.Config.Credit)
	return err == nil && e.distill.Weight != 0
}

// needsReward reports whether the rollouts of a source teach nothing without a reward.
func (p *Plan) needsReward() bool { return !p.Config.Teacher.Given() || !p.distills() }

// Distill says how the logprobs of a teacher count in an advantage estimator.
type Distill struct {
	// Weight multiplies the difference between the teacher's and the policy's logprobs. Zero means that no teacher
	// counts.
	Weight float64
	// Only says that the advantages come from the teacher alone, and rewards do not count.
	Only bool
}

// Distilling returns a copy of an advantage estimator in which a teacher counts as d says.
func Distilling(e Estimator, d Distill) Estimator {
	e.distill = d
	return e
}

// DistillOf returns how a teacher counts in an advantage estimator.
func DistillOf(e Estimator) Distill { return e.distill }
