package job

import (
	"errors"

	"focus/cmd/internal/run/teacher"
	"focus/policy"
)

// teacherConfig has the keys of a kind of policy and those of every teacher.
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

// RegisterPolicy adds a kind of model, as a policy and as a teacher.
func RegisterPolicy[C any](r *Registry, kind Kind, defaults C, build func(Deps, C) (policy.Policy, error)) {
	RegisterDefaults(&r.Policies, kind, defaults, build)
	RegisterDefaults(&r.teachers, kind, teacherConfig[C]{Own: defaults}, func(d Deps, c teacherConfig[C]) (policy.Policy, error) { return build(d, c.Own) })
}

// selfKind is the teacher that is the policy itself.
const selfKind = "self"

// teacherKeys returns zero if the source has no teacher.
func (p *Plan) teacherKeys() (k teacher.Keys) {
	if c, ok := p.registry.teachers.Keys(p.Config.Teacher).(interface{ keys() teacher.Keys }); ok {
		k = c.keys()
	}
	return k
}

// distills reports whether the credit of the job reads a teacher.
func (p *Plan) distills() bool {
	e, err := p.registry.Estimators.Build(Deps{}, p.Config.Credit)
	return err == nil && e.distill.Weight != 0
}

// needsReward reports whether the rollouts of a source teach nothing without a reward.
func (p *Plan) needsReward() bool { return !p.Config.Teacher.Given() || !p.distills() }

// Distill is the teacher's part in an estimator.
type Distill struct {
	// Weight multiplies the difference of the logprobs.
	Weight float64
	// Only says that rewards do not count.
	Only bool
}

// Distilling returns an estimator with a teacher's part.
func Distilling(e Estimator, d Distill) Estimator {
	e.distill = d
	return e
}

// DistillOf returns the teacher's part in an estimator.
func DistillOf(e Estimator) Distill { return e.distill }
