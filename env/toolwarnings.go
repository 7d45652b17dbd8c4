package env

import (
	"context"
	"fmt"
	"maps"
	"reflect"
	"slices"

	"focus/internal/fault/notice"
	"focus/internal/fault/secret"
)

// warnOfPanic tells the user of the first panic of a tool. The model only reads that the tool has crashed.
func (e *ToolEnv[S]) warnOfPanic(ctx context.Context, tool string, err error) {
	// A panic of Reply ends the rollout without a reward, and a job warns of that.
	if tool == replyHandler {
		return
	}
	text := fmt.Sprintf("the tool %s has panicked, which the model reads as its own mistake. Return env.Refuse for a mistake, or env.Outage if a service is down. The first %v", tool, err)
	e.warnings.WarnAbout(notice.ToolError, "panic of "+tool, secret.Of(ctx).Scrub(text))
}

// notices returns the warnings of the rollouts so far.
func (e *ToolEnv[S]) notices() []notice.Warning {
	all := e.warnings.All()
	for _, name := range slices.Sorted(maps.Keys(e.resets)) {
		if e.resets[name].forgets(reflect.TypeFor[S]()) {
			text := name + " has returned an Effect without State, which sets the state to zero. To keep the state, return Effect{State: c.State}"
			// A counter or a switch comes to zero in the usual course, so the rewards may well be right.
			code := notice.ToolState
			if hasOnlyNumbers(reflect.TypeFor[S]()) {
				code = notice.EnvOwn
			}
			all = append(all, notice.Warning{Code: code, Subject: "reset by " + name, Text: text})
		}
	}
	return all
}

// warningTexts returns the texts of the notices, after those about the configuration.
func (e *ToolEnv[S]) warningTexts() (texts []string) {
	if e.cfg.AnswerEnds && e.cfg.Answer == nil && e.cfg.Reply == nil {
		texts = append(texts, fmt.Sprintf("environment %s: ToolConfig.AnswerEnds has no effect without Answer, so no reply ends the episode: set Answer", e.cfg.Name))
	}
	return append(texts, notice.Texts(e.notices())...)
}
