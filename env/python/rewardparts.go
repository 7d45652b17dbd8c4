package python

import (
	"encoding/json"
	"slices"
	"strings"

	"github.com/tidwall/gjson"

	"focus/env/reward"
	"focus/internal/fault/notice"
	"focus/rollout"
)

// These are the parts of an episode that a reward function can read. python/wire.md describes them.
const (
	partEpisode    = "episode"
	partPrompt     = "prompt"
	partMessages   = "messages"
	partAnswer     = "answer"
	partText       = "text"
	partSingleText = "single_text"
	partReplies    = "replies"
	partNotes      = "notes"
	partTurnAgents = "turn_agents"
)

// sampledReply is one reply as the model wrote it, with its reasoning and its calls.
type sampledReply struct {
	Text string            `json:"text"`
	IDs  []rollout.TokenID `json:"ids,omitempty"`
}

func (s *scorer) reads(part string) bool { return slices.Contains(s.Parts, part) }

// readsNoText reports whether the reward reads neither the text nor the token ids of a rollout. See [reward.Reward].NoText.
func (s *scorer) readsNoText() bool {
	return !s.reads(partText) && !s.reads(partSingleText) && !s.IDs && !s.Rendered
}

// addParts sets the parts of the episode that the function can read.
func (s *scorer) addParts(to *sample, from reward.Sample) {
	to.Chosen = from.Chosen
	to.Prompt = []rollout.Message{}
	if s.reads(partPrompt) {
		to.Prompt = whole(from.Prompt)
	}
	if s.Convention == partEpisode {
		return
	}
	to.Completion = s.completionOf(from)
	if s.reads(partText) || s.reads(partSingleText) && (from.Single || len(from.Completion) == 1) {
		to.setText(from.Text)
	}
	to.Rendered = s.rendered(from)
	if s.IDs {
		to.PromptIDs, to.IDs = from.PromptTokens, from.Tokens
	}
	if s.reads(partReplies) {
		to.Replies = s.repliesOf(from)
	}
	if s.reads(partNotes) && !s.notesIsColumn.Load() {
		to.Notes = new(append([]string{}, from.Notes...))
	}
	if s.reads(partTurnAgents) && !s.turnAgentsIsColumn.Load() {
		to.TurnAgents = from.TurnAgents
	}
}

// completionOf returns the messages after the prompt. A function that cannot read them gets their roles, from
// which verl's num_turns is counted, and the answer if it reads that.
func (s *scorer) completionOf(from reward.Sample) []rollout.Message {
	if s.reads(partMessages) {
		return whole(from.Completion)
	}
	out := make([]rollout.Message, len(from.Completion))
	needsAnswer := s.reads(partAnswer)
	for i, m := range slices.Backward(from.Completion) {
		out[i].Role = m.Role
		if needsAnswer && m.Role == rollout.RoleAssistant {
			out[i].Content = m.Whole().Content
			needsAnswer = false
		}
	}
	return out
}

// rendered returns the prompt and the text with special tokens, or nil.
func (s *scorer) rendered(from reward.Sample) []string {
	if !s.Rendered || s.host.job.Decode == nil || len(from.PromptTokens) == 0 {
		return nil
	}
	prompt, _ := s.host.job.Decode(from.PromptTokens)
	text, _ := s.host.job.Decode(from.Tokens)
	return []string{prompt, text}
}

func (s *scorer) repliesOf(from reward.Sample) (all []sampledReply) {
	if len(from.Completion) == 1 {
		return []sampledReply{{from.Text, from.Tokens}}
	}
	for _, m := range whole(from.Completion) {
		if m.Role != rollout.RoleAssistant {
			continue
		}
		one := sampledReply{m.Content, m.Sampled}
		if s.host.job.Text != nil && len(m.Sampled) > 0 {
			one.Text = s.host.job.Text(m.Sampled)
		}
		all = append(all, one)
	}
	return all
}

// notePartColumns notes whether the parameters `notes` and `turn_agents` mean columns. A row that lacks the
// column then gets None, as for any other.
func (s *scorer) notePartColumns(tasks []rollout.Task) {
	isColumn := func(name string) bool {
		return s.reads(name) && slices.ContainsFunc(tasks, func(t rollout.Task) bool { return gjson.GetBytes(columns(t), name).Exists() })
	}
	const warning = "the parameter %s gets the column of that name, and not %s. For those, rename the column"
	if isColumn(partNotes) {
		s.notesIsColumn.Store(true)
		s.warn(notice.RewardGuess, "notes column", warning, partNotes, "the notes that the model writes in folds")
	}
	if isColumn(partTurnAgents) {
		s.turnAgentsIsColumn.Store(true)
		s.warn(notice.RewardGuess, "turn_agents column", warning, partTurnAgents, "the agents of the turns")
	}
}

// input returns the text of a sample that the reward function reads. It implements [reward.Reward].Input.
func (s *scorer) input(one reward.Sample) string {
	if one.Chosen != nil {
		return *one.Chosen
	}
	switch s.Input {
	case partAnswer:
		if s.Reply == outputName && s.outputOf(one) != nil {
			return *one.Output
		}
		return one.Answer()
	case partMessages:
		if len(one.Completion) != 1 || one.MultiTurn || s.Convention == "trl" && hasTools(one) {
			return asJSON(whole(one.Completion))
		}
	case "content":
		if len(one.Completion) != 1 || one.MultiTurn {
			return one.Answer()
		}
	case partReplies:
		if all := s.repliesOf(one); len(all) > 0 {
			return all[len(all)-1].Text
		}
	case "rendered":
		if both := s.rendered(one); both != nil {
			return both[1]
		}
	case "query":
		if both := s.rendered(one); both != nil {
			return both[0] + both[1]
		}
	}
	return one.Text
}

func hasTools(one reward.Sample) bool { return one.EnvHasTools || len(one.Task.Tools) > 0 }

// asJSON writes messages for a person to read.
func asJSON(messages []rollout.Message) string {
	var text strings.Builder
	out := json.NewEncoder(&text)
	out.SetEscapeHTML(false)
	_ = out.Encode(messages) // this cannot fail, because the messages were sent to a worker as JSON
	return strings.TrimSpace(text.String())
}
