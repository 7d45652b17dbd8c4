package program

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/tidwall/gjson"

	"focus/env/reward"
	"focus/internal/fault/notice"
	"focus/rollout"
)

// outputAdvice ends the warnings that say that a program's answer may be in its output and not in its last reply.
const outputAdvice = "write a reward with the parameter `output`, such as `def score(output, answer)`; see \"Output and failures\" in `focus help reference/programs`"

// AnswerReader lets a built-in reward, which reads the last reply, read the output of a program in its place.
type AnswerReader struct {
	Reward reward.Reward
	// Printed says that the output is the standard output of a command, which can have logs before the answer.
	Printed bool
	// Whole says that an answer has many lines, as code has. It is then not looked for in the last line.
	Whole    bool
	Warnings *notice.Channel
}

// Score scores the last reply of each sample. If that reply has no text or has a tool call, and the program has ended
// by itself with an output, Score scores that output in its place. The choice does not depend on which of the two is
// right. If the better one counted, the model could give two answers.
func (r *AnswerReader) Score(ctx context.Context, samples []reward.Sample) []reward.Score {
	read := slices.Clone(samples)
	for i, s := range samples {
		if hasOutput(s) && !answersInWords(s) {
			read[i] = withAnswer(s, r.answerIn(ctx, s))
		}
	}
	scores := r.Reward.Score(ctx, read)
	for i, s := range samples {
		r.warnOfOtherReading(ctx, s, read[i].Answer(), scores[i])
	}
	return scores
}

// ReplyOrOutput returns the text in which [AnswerReader.Score] looks for the answer.
func ReplyOrOutput(s reward.Sample) string {
	if hasOutput(s) && !answersInWords(s) {
		return *s.Output
	}
	return s.Answer()
}

// hasOutput reports whether a program has ended by itself with an output that is not blank. A program that has crashed
// or was ended has only printed logs, and the right number can be among them by chance, as the result of a tool.
func hasOutput(s reward.Sample) bool {
	return s.Stop == rollout.StopAnswered && s.Output != nil && strings.TrimSpace(*s.Output) != ""
}

func hasText(s reward.Sample) bool { return strings.TrimSpace(s.Answer()) != "" }

// answersInWords reports whether the last reply has text and no call. Text before a call only announces it:
// "I will use the tool" must not cost a right call its reward, and "I expect 42" must not save a wrong one.
func answersInWords(s reward.Sample) bool {
	for _, m := range slices.Backward(s.Completion) {
		if m.Role == rollout.RoleAssistant {
			return hasText(s) && len(m.Whole().ToolCalls) == 0
		}
	}
	return false
}

// withAnswer returns a sample whose only reply is this answer.
func withAnswer(s reward.Sample, answer string) reward.Sample {
	s.Completion = []rollout.Message{{Role: rollout.RoleAssistant, Content: answer}}
	return s
}

// answerIn returns the part of the output that is scored: the last line if the reward finds an answer there, and
// otherwise all. So "answer so far: 41\n42" gives 42, and indented JSON, which ends in "}", is read as a whole.
func (r *AnswerReader) answerIn(ctx context.Context, s reward.Sample) string {
	lines := strings.Split(strings.TrimSpace(*s.Output), "\n")
	// A correct answer of three lines is compared with the last three.
	count := 1
	if r.Reward.Name == "exact" {
		count += strings.Count(strings.TrimSpace(gjson.ParseBytes(s.Task.Truth).Str), "\n")
	}
	if !r.Printed || r.Whole || len(lines) <= count {
		return *s.Output
	}
	last := strings.Join(lines[len(lines)-count:], "\n")
	if gjson.GetBytes(r.scoreOf(ctx, s, last).Extra, "answer").Type == gjson.Null {
		return *s.Output
	}
	return last
}

func (r *AnswerReader) scoreOf(ctx context.Context, s reward.Sample, answer string) reward.Score {
	return r.Reward.Score(ctx, []reward.Sample{withAnswer(s, answer)})[0]
}

// warnOfOtherReading warns, once for each cause, if the text that was scored may not be the program's answer. read is
// that text, and got is its score.
func (r *AnswerReader) warnOfOtherReading(ctx context.Context, s reward.Sample, read string, got reward.Score) {
	warn := func(cause, format string, args ...any) {
		text := fmt.Sprintf("reward %s, task %s: ", r.Reward.Name, s.Task.ID) + fmt.Sprintf(format, args...)
		r.Warnings.WarnAbout(notice.ProgramAnswer, r.Reward.Name+" "+cause, text)
	}
	hasWarned := func(cause string) bool { return r.Warnings.Has(notice.ProgramAnswer, r.Reward.Name+" "+cause) }
	if s.Output == nil && !hasText(s) {
		warn("lack", "the last reply has no text, and the release that logged this rollout did not keep the program's output. Start a new run to score that")
	}
	if !hasOutput(s) || got.Value == nil || strings.TrimSpace(*s.Output) == strings.TrimSpace(read) {
		return
	}
	switch {
	case !answersInWords(s) && *got.Value == 0 && !hasWarned("logs"):
		other := r.scoreOf(ctx, s, *s.Output).Value
		if other != nil && *other != 0 {
			warn("logs", "the last line of the program's output gets 0, and the whole output would get %g. Print the answer last and logs to the standard error, or %s", *other, outputAdvice)
		}
	// Code takes long to score, so it is not scored twice.
	case answersInWords(s) && *got.Value == 0 && !r.Whole && !hasWarned("reply"):
		other := r.scoreOf(ctx, s, r.answerIn(ctx, s)).Value
		if other != nil && *other != *got.Value {
			warn("reply", "the text of the last reply gets %g, which counts, but the program's output would get %g. To score the output, %s", *got.Value, *other, outputAdvice)
		}
	}
}
