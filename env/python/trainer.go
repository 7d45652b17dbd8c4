package python

import (
	"regexp"
	"strconv"

	"focus/internal/fault/notice"
)

// stepName matches the versions of weights that name a step, such as 120, v120 and global_step_120. A server
// with an adapter appends its name: 120+lora. For a checkpoint of Tinker, the last part of its path counts.
var stepName = regexp.MustCompile(`^(?:tinker://.*/)?[A-Za-z_ -]*(\d{1,9})(?:\+.*)?$`)

// step returns the trainer_state.global_step that a reward for TRL gets. The number comes from the version of the
// weights, because that is also right after a resume and on each worker of a cluster.
func (s *scorer) step() int {
	if s.host.job.Version == nil {
		return 0
	}
	version := s.host.job.Version()
	s.firstVersion.CompareAndSwap(nil, &version)
	found := stepName.FindStringSubmatch(string(version))
	if found == nil {
		code := notice.TrainerState
		if version == *s.firstVersion.Load() {
			code = notice.RewardGuess // step 0 is right if the training begins with these weights
		}
		if s.Trainer {
			s.warn(code, "version "+code.Name, "the version %q of the weights names no step, so trainer_state.global_step is 0. Name each version by its step, such as 120 or step-120", version)
		}
		return 0
	}
	step, _ := strconv.Atoi(found[1]) // nine digits fit
	return step
}

// warnOfTrainerState stops the job at the start if the reward reads values of trainer_state that neither a trainer nor the job gives.
func (s *scorer) warnOfTrainerState() {
	switch {
	case s.Trainer && s.host.job.Version == nil:
		s.warn(notice.TrainerState, "trainer", "this job has no trainer, so nobody gives the reward its trainer_state. Give the values in reward.args, such as {trainer_state: {global_step: 100, max_steps: 500}}")
	case s.UnknownState != "":
		fix := "Give values in reward.args, such as {trainer_state: {max_steps: 500}}"
		if s.UnknownState == "max_steps" && s.host.job.Version != nil {
			fix = "Pass max_steps to Job"
		}
		s.warn(notice.TrainerState, "trainer", "the reward reads %s of trainer_state, which nobody has given. %s; see `focus help trainer-state`", s.UnknownState, fix)
	}
}
