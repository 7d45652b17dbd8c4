package training

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"focus/internal/fault/notice"
)

// trainerSubject begins the subject of each warning of [Session.Warn].
const trainerSubject = "the trainer: "

// Warn waits until the job has begun, and adds a warning of the trainer to its run. It returns the job's rule
// for the code, also when the job has ended.
func (s *Session) Warn(ctx context.Context, code, text string) (notice.Action, error) {
	entry, known := notice.Find(code)
	if !known {
		return "", fmt.Errorf("code: no warning has the code %q (`focus help warnings` lists all)", code)
	}
	if text == "" {
		return "", errors.New("text: is missing")
	}
	err := s.Ready(ctx)
	s.mu.Lock()
	run, begun := s.run, s.begun
	s.mu.Unlock()
	if !begun {
		return "", err
	}
	run.Plan.Warnings.WarnAbout(entry.Code, trainerSubject+text, text)
	return run.Plan.Config.Warnings.Of(entry.Code), nil
}

// ShownByTrainer reports whether a warning came from [Session.Warn]. The job must not print it a second time.
func ShownByTrainer(w notice.Warning) bool { return strings.HasPrefix(w.Subject, trainerSubject) }
