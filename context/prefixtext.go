package contexts

import (
	"cmp"
	"errors"
	"slices"
	"strings"

	"focus/context/internal/summary"
	"focus/rollout"
)

// This file has the texts that a [PrefixSummary] shows to the model.

// checkTexts returns an error for each template or instruction of the user that cannot work.
func (c PrefixSummaryConfig) checkTexts() error {
	var errs []error
	if c.TranscriptTemplate != "" && !strings.Contains(c.TranscriptTemplate, "{transcript}") {
		errs = append(errs, errors.New("transcript_template: must contain {transcript}, or the model cannot see the conversation"))
	}
	if c.SummaryTemplate != "" && !strings.Contains(c.SummaryTemplate, "{summary}") {
		errs = append(errs, errors.New("summary_template: must contain {summary}, or the model cannot see its summary"))
	}
	// The keys `instruction` and `instructions` differ in one letter, and a slip would replace the system
	// message unseen.
	if c.Instruction != "" && c.TranscriptTemplate == "" {
		errs = append(errs, errors.New("instruction: replaces the system message, and needs transcript_template. To add to the built-in request, use `instructions`"))
	}
	if c.InPlace && c.TranscriptTemplate != "" {
		errs = append(errs, errors.New("transcript_template: a summary in place has no transcript. Remove this key or in_place"))
	}
	return errors.Join(errs...)
}

// instructionsFor returns what the summary should pay attention to: the manager's text, and then the caller's.
func (m *PrefixSummary) instructionsFor(c *Compaction) string {
	return paragraphs(m.cfg.Instructions, c.Instructions)
}

// paragraphs joins the texts that are not empty, with a blank line between them.
func paragraphs(texts ...string) string {
	return strings.Join(slices.DeleteFunc(texts, func(text string) bool { return text == "" }), "\n\n")
}

// request builds the request for a summary, which quotes the older messages in a conversation of its own.
func (m *PrefixSummary) request(c *Compaction, older []rollout.Message, maxTokens int) *foldRequest {
	// The transcript includes the task's first messages, although they also stay in the conversation. The model needs
	// to know the task to decide what matters.
	quoted := slices.Concat(c.Seed, older)
	instructions := m.instructionsFor(c)
	user := func(record string) string { return summary.Prompt(record, instructions) }
	if template := m.cfg.TranscriptTemplate; template != "" {
		user = func(record string) string {
			return paragraphs(strings.Replace(template, "{transcript}", record, 1), instructions)
		}
		if len(older) > 0 && older[0].Summary {
			// With a template of the user, an earlier summary replaces the task's first messages. An agent such as pi
			// has only that summary left of the task.
			quoted = older
		}
	}
	record, pictures := labelPictures(quoted)
	results := summary.LongResults{KeepEnd: m.cfg.KeepResultEnd, Mark: m.cfg.CutTemplate}
	return &foldRequest{
		agent: c.Agent, record: results.Record(record), pictures: pictures, replies: maxTokens,
		system: cmp.Or(m.cfg.Instruction, summary.System), user: user,
		shortened: slices.ContainsFunc(record, summary.IsCutInRecord),
	}
}

// wrapped returns the text of the message that shows a summary.
func (m *PrefixSummary) wrapped(text string) string {
	template := cmp.Or(m.cfg.SummaryTemplate, summary.Prefix+"{summary}"+summary.Suffix)
	return strings.Replace(template, "{summary}", text, 1)
}
