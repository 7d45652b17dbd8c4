package python

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"focus/env/internal/timelimit"
	"focus/env/reward"
	"focus/internal/fault/notice"
)

// warnOfGuesses passes on the worker's warnings about what the code leaves undeclared.
func (k *code) warnOfGuesses(kind notice.Code, guesses []string) {
	for _, text := range guesses {
		k.warn(kind, text, "%s", text)
	}
}

// isOfScript reports whether the reward is the wrapper by which the plug-in for TRL calls a script's reward functions.
func (s *scorer) isOfScript() bool { return strings.Contains(s.Parameters, "_focus_replies") }

// called says for people which function is the reward, and what it gets. It implements [reward.Reward].Called.
func (s *scorer) called() string {
	if s.isOfScript() {
		return "" // the function belongs to the plug-in for TRL, and its user has not written it
	}
	text := fmt.Sprintf("%s: %s%s", s.path, s.Name, s.Parameters)
	if s.Convention != "plain" && s.Convention != partEpisode {
		text += ", called as in " + s.Convention
	}
	if s.ofProgram && s.Reply == outputName {
		return text + "; it gets the output of the program"
	}
	return text + "; it gets " + s.Gets
}

// formTrial has the scores that a reward has given to some samples when it got them in one form: as a text or as messages.
type formTrial struct {
	Scores []score
	// Form is "a text" or "messages", and Declaration says how to ask for it.
	Form, Declaration string
}

// values lists the scores. It returns "" unless all of them are numbers.
func (t formTrial) values() string {
	var all []string
	for _, one := range t.Scores {
		if one.Score == nil {
			return ""
		}
		all = append(all, fmt.Sprintf("%g", *one.Score))
	}
	return strings.Join(all, ", ")
}

// otherForm scores samples both as a text and as messages. It returns sentences that show both results, or "" unless they
// differ. It implements [reward.Reward].OtherForm.
func (s *scorer) otherForm(ctx context.Context, samples []reward.Sample) string {
	other := s.tryForm(ctx, samples, "other")
	if other.values() == "" {
		return ""
	}
	// The usual form is scored again too. A function that compares rollouts can score these few samples differently than it
	// did within their whole group.
	same := s.tryForm(ctx, samples, "same")
	if slices.Contains([]string{"", other.values()}, same.values()) {
		return ""
	}
	text := fmt.Sprintf("It gets %s, and so gives %s to some rollouts. With %s it gives them %s. For that form, %s",
		same.Form, same.values(), other.Form, other.values(), other.Declaration)
	// Code for a text often runs with a list of messages too, and then sees nothing of the reply. The other way round
	// proves nothing: `len(completion) < 20` is right for a text, and differs for messages.
	if same.Form == "messages" {
		s.warn(notice.RewardForm, "other form", "%s gave one value to a whole group. %s. To keep messages, %s", s.Name, text, same.Declaration)
	}
	return text
}

// tryForm scores samples in the form "same" or "other", only for a warning. After an error it returns no scores, because
// most functions raise one when they get the wrong form.
func (s *scorer) tryForm(ctx context.Context, samples []reward.Sample, which string) formTrial {
	f, err := s.frameOf(samples)
	if err != nil {
		return formTrial{}
	}
	f.Form = which
	for i, one := range samples {
		if !s.reads(partMessages) {
			f.Samples[i].Completion = whole(one.Completion)
			f.Samples[i].Around = nil
			f.Samples[i].Text = one.Answer()
		}
	}
	c, err := s.call(f, s.host.cfg.Limit, rowOf(samples[0].Task))
	if err != nil {
		return formTrial{}
	}
	c.home = s.host.rankOf(samples[0].Task)
	var trial formTrial
	if err := s.do(ctx, c, timelimit.Call{Tool: "form", Input: c.body}, &trial); err != nil {
		return formTrial{}
	}
	return trial
}
