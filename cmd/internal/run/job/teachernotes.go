package job

import (
	"fmt"
	"slices"

	"focus/rollout"
)

// teacherNotes warns of rollouts that were too long for a teacher, and of a teacher with another format or other weights.
func (l *Live) teacherNotes() (notes []string) {
	for _, s := range l.Sources {
		t, section := s.Teacher, s.Plan.Config.Teacher
		if t == nil {
			continue
		}
		notes = append(notes, t.Warnings()...)
		self := section.Kind == selfKind
		advice := "give the teacher a larger one, or lower policy.max_window"
		if self {
			advice = "it is the policy's, so lower the limits in `agent` until a rollout leaves room for the hint"
		}
		if t.LeftOut() {
			notes = append(notes, fmt.Sprintf("rollouts that do not fit into the teacher's window of %d tokens are not trained: %s", t.Window, advice))
		}
		if first := l.teachers[section.Path()].Version; !self && t.Version() != first {
			notes = append(notes, fmt.Sprintf("%s no longer has the weights %s. The rows do not say which weights scored them, and --resume needs the first ones: for a fixed teacher, use a server that gets no updates", section.Path(), first))
		}
	}
	slices.Sort(notes)
	return slices.Compact(notes)
}

// distillsTempered warns if the credit distill compares logprobs of two temperatures. It is empty if it does not.
func (l *Live) distillsTempered() string {
	c := l.Plan.Config
	raw := l.Can.Description.LogprobMode == string(rollout.LogprobsRaw) && !slices.Contains(c.arrays(), rollout.ArraySamplingMask)
	if temperature := c.Sampling.params().Temperature; l.Estimate.distill.Weight != 0 && temperature != 1 && !raw {
		return fmt.Sprintf("the credit distill compares the teacher's logprobs at temperature 1 with the policy's at %v, so even a teacher with the same weights would change the policy. Set sampling.temperature to 1", temperature)
	}
	return ""
}
