package job

import (
	"fmt"
	"slices"

	"focus/internal/batch/teacher"
	"focus/internal/fault/notice"
	"focus/rollout"
)

// warn warns if rollouts were too long for the context length of a source's teacher, or if that teacher's weights have
// changed during the run.
func (ts *teachers) warn(s *Source) {
	t, section := s.Teacher, s.Plan.Config.Teacher
	if t == nil {
		return
	}
	self := section.Kind == selfKind
	advice := "give the teacher a larger one; see `focus help teacher-window`"
	if self {
		advice = "it is the policy's, so lower the limits in `agent` until a rollout leaves room for the hint"
	}
	if t.LeftOut() {
		ts.plan.Warnings.WarnEach(notice.TeacherWindow, fmt.Sprintf("rollouts that do not fit into the teacher's window of %d tokens are not trained: %s", t.Window, advice))
	}
	if first := ts.described[section.Path()].Version; !self && t.Version() != first {
		ts.plan.Warnings.WarnEach(notice.TeacherWeights, fmt.Sprintf("%s no longer has the weights %s. The training sequences do not say which weights scored them, and --resume needs the first ones: for a fixed teacher, use a server that gets no updates", section.Path(), first))
	}
}

// warnOfFormat warns if the teacher under a key of the job writes conversations in another form than the policy.
func (ts *teachers) warnOfFormat(key string, student, other teacher.Model) {
	if text := teacher.OtherEnd(student, other); text != "" {
		// Without `credit: distill`, the teacher's logprobs are only stored, and they are right.
		code := notice.TeacherFormat
		if ts.distill.Weight != 0 {
			code = notice.TeacherEnd
		}
		ts.plan.Warnings.WarnEach(code, key+": "+text)
	}
	if text := teacher.OtherFormat(student, other); text != "" {
		ts.plan.Warnings.WarnEach(notice.TeacherFormat, key+": "+text)
	}
}

// temperatureWarning returns a warning if `credit: distill` would compare the teacher's logprobs at temperature 1 with
// the policy's at another temperature. Otherwise the result is empty.
func (ts *teachers) temperatureWarning() string {
	c := ts.plan.Config
	raw := ts.student.Can.Description.LogprobMode == string(rollout.LogprobsRaw) && !slices.Contains(c.arrays(), rollout.ArraySamplingMask) && c.Sampling.TopLogprobs == 0
	if temperature := c.Sampling.params().Temperature; ts.distill.Weight != 0 && temperature != 1 && !raw {
		return fmt.Sprintf("`credit: distill` compares the teacher's logprobs at temperature 1 with the policy's at %v, so even a teacher with the same weights would change the policy. Set %s",
			temperature, ts.plan.worded("`sampling.temperature: 1`"))
	}
	return ""
}
