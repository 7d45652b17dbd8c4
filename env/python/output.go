package python

import (
	"slices"
	"strings"

	"github.com/tidwall/gjson"

	"focus/env/reward"
	"focus/internal/fault/notice"
	"focus/internal/turn/scoring"
	"focus/rollout"
)

// outputName is the parameter of a reward that gets the output of an agent program.
const outputName = "output"

// noteOutputColumn notes whether the parameter `output` means a column. In many data sets that is the correct
// answer, so a row that lacks it must not get the program's output in its place.
func (s *scorer) noteOutputColumn(tasks []rollout.Task) {
	if !s.ofProgram || s.Reply == outputName {
		return
	}
	hasColumn := func(t rollout.Task) bool { return gjson.GetBytes(columns(t), outputName).Exists() }
	if !slices.ContainsFunc(tasks, hasColumn) {
		return
	}
	s.outputIsColumn.Store(true)
	if slices.Contains(s.Names, outputName) {
		s.warn(notice.RewardGuess, "output column", "the parameter output gets the column of that name, and not the program's output. For that, rename the column, or write `def score(output, row)`")
	}
}

// neededColumns returns the parameters that only a column can fill.
func (s *scorer) neededColumns() []string {
	return slices.DeleteFunc(slices.Clone(s.Columns), func(name string) bool {
		return s.ReadsPictures && name == picturesName || name == partNotes ||
			s.ofProgram && (name == outputName || name == partTurnAgents || name == scoring.AgentsKey)
	})
}

// outputOf returns the program's output for a reward's parameter `output`. It returns nil if that parameter gets a column
// or the model's reply instead, as it does in a job without a program.
func (s *scorer) outputOf(one reward.Sample) *string {
	if one.Output == nil || s.outputIsColumn.Load() || s.Reply == outputName && one.Chosen != nil {
		return nil
	}
	reply := strings.TrimSpace(one.Answer())
	if s.Reply != outputName || one.Stop != rollout.StopAnswered || reply == "" {
		return one.Output
	}
	// `def score(output, answer)` is also a usual way to ask for the reply.
	const advice = ". To tell the two apart, write `def score(response, output, ...)`"
	switch output := strings.TrimSpace(*one.Output); {
	case *one.Output == "":
		// With a program that prints nothing, all rollouts would get 0.
		s.warn(notice.ProgramAnswer, "no output", "the program printed or returned nothing, so the parameter output gets its last reply"+advice)
		return nil
	case output == reply:
		// The line break of print(reply) would make `output == answer` false for all rollouts.
		return nil
	case !strings.Contains(reply, output):
		s.warn(notice.ProgramAnswer, "other output", "the parameter output gets what the program has printed or returned, which is not its last reply"+advice)
	}
	return one.Output
}
