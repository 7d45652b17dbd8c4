package dataset

import (
	"fmt"
	"slices"
	"strings"

	"focus/rollout"
)

// This file finds the errors of a rollout in its rows. python/focus_rollouts/_reading/_errors.py has the same rules.

const (
	// envCausePrefix begins the cause of each error in an environment's own code, such as env_raised.
	envCausePrefix = "env_"
	// causeUnrecorded stands for such a cause if the rows have only the message of the error.
	causeUnrecorded = envCausePrefix + "broke"
)

// RolloutError is an error of the infrastructure, the environment or a reward. A mistake that the model was told
// about, such as the error of a tool, is none.
type RolloutError struct {
	Cause string
	// Reward is the name of the reward that broke. It is empty for other errors.
	Reward string
	// Detail is the message, often with a traceback. It is empty if the run has not stored it.
	Detail string
}

// ErrorsOf returns the errors of a rollout, from all its rows. Those of the rewards come last.
func ErrorsOf(rows []*Sample) (found []RolloutError) {
	if len(rows) == 0 {
		return nil
	}
	if end, ok := errorAtEnd(rows); ok {
		found = append(found, end)
	}
	// If agents have their own scores, their rows list different rewards.
	for _, s := range rows {
		for _, r := range s.Info.Rewards {
			isKnown := slices.ContainsFunc(found, func(e RolloutError) bool { return e.Reward == r.Name })
			if r.Failure == nil || isKnown {
				continue
			}
			broken := RolloutError{Cause: r.Failure.Cause, Reward: r.Name}
			if v := s.Info.Volatile; v != nil {
				broken.Detail = v.RewardFailures[r.Name]
			}
			found = append(found, broken)
		}
	}
	return found
}

// errorAtEnd returns the error that has ended a rollout, or that the environment has had when it scored the end.
func errorAtEnd(rows []*Sample) (RolloutError, bool) {
	last := rows[len(rows)-1]
	var v VolatileInfo
	if last.Info.Volatile != nil {
		v = *last.Info.Volatile
	}
	found := RolloutError{Detail: v.FailureDetail}
	switch ofTurn := envCauseInTurns(rows); {
	case last.StopReason == rollout.StopFailed && last.Info.Failure != nil:
		found.Cause = last.Info.Failure.Cause
	case v.EnvFailure != nil:
		found.Cause = v.EnvFailure.Cause
	case ofTurn != "":
		found.Cause = ofTurn
	case v.FailureDetail != "" && last.Info.Failure == nil:
		// Up to release 0.7.0, an error of get_reward after a limit has left only its message.
		found.Cause = causeUnrecorded
	}
	return found, found.Cause != ""
}

// envCauseInTurns returns the cause of an error with which the environment has answered a turn, or "".
func envCauseInTurns(rows []*Sample) string {
	for _, s := range rows {
		for i := range s.Info.Turns {
			f := s.Info.Turns[i].Failure
			if f != nil && f.Class == rollout.FailureTask && strings.HasPrefix(f.Cause, envCausePrefix) {
				return f.Cause
			}
		}
	}
	return ""
}

// Headline returns the cause and the first line of the message.
func (e RolloutError) Headline() string {
	line, _, _ := strings.Cut(e.Detail, "\n")
	if line == "" {
		return e.Cause
	}
	return e.Cause + ": " + line
}

// addError adds an error to an entry, with an excerpt of the first line of its message.
func (e *Entry) addError(err RolloutError) {
	line, _, _ := strings.Cut(err.Detail, "\n")
	e.Errors += err.Cause + "\t" + excerpt(line) + "\n"
}

// ErrorExcerpts returns the errors of the rollout with excerpts of their messages, and without the names of rewards.
func (e *Entry) ErrorExcerpts() (all []RolloutError) {
	for line := range strings.Lines(e.Errors) {
		cause, detail, _ := strings.Cut(strings.TrimSuffix(line, "\n"), "\t")
		all = append(all, RolloutError{Cause: cause, Detail: detail})
	}
	return all
}

// writeErrors prints the errors of a rollout with their whole messages, because the end of a traceback matters most.
func writeErrors(b *strings.Builder, rows []*Sample) {
	for _, e := range ErrorsOf(rows) {
		whose := ""
		if e.Reward != "" {
			whose = " of reward " + oneLine(e.Reward)
		}
		fmt.Fprintf(b, "  error%s: %s\n", whose, oneLine(e.Cause))
		if e.Detail != "" {
			Inspection{}.text(b, e.Detail, rollout.PieceObservation)
		}
	}
}
