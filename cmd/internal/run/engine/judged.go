package engine

import (
	"sort"
	"strings"

	"focus/cmd/internal/run/tally"
	"focus/env/reward"
	"focus/internal/sampled"
	"focus/rollout"
)

// sample describes a rollout for the rewards.
func (j *judge) sample(s rollout.State) reward.Sample {
	out := reward.Sample{
		Task: s.Task, Prompt: s.Seed, Stop: s.Reason(), Truncated: s.Truncated || s.Reason().Truncated(), Output: s.Output,
		Seed: rollout.DeriveSeed("reward", string(j.seed), string(s.Task.Key()), s.Branch),
	}
	if v, ok := s.Reward(); ok {
		out.Outcome = &v
	}
	out.Agents = messagesOfAgents(s)
	if s.Settled != nil {
		out.AgentOutcomes = s.Settled.Agents
	}
	for i, m := range parsedConversation(s) {
		// A compaction can change the first messages too.
		if i >= len(s.Seed) || !m.SameContent(s.Seed[i]) || m.Role != s.Seed[i].Role {
			out.Completion = append(out.Completion, m)
		}
	}
	if s.ContextVersion > 0 || isSingleStep(s) {
		out.FirstTurn = s.Replies()
		for _, m := range out.Completion {
			if m.Role == rollout.RoleAssistant {
				out.FirstTurn--
			}
		}
	}
	out.Single = j.single && len(s.Task.Tools) == 0
	out.PromptTokens, out.Tokens = tokens(s)
	out.Text = j.text(out.Tokens)
	if len(out.Completion) == 1 && out.Completion[0].Content == out.Text {
		out.Text = out.Completion[0].Content // one copy waits for the reward
	}
	if t := tally.LastTransition(s); t != nil {
		out.Session = t.Session
	}
	return out
}

// parsedConversation returns the present conversation, in which replies have the form that they have
// without segments. A reply that parsing would only trim stays as it is.
func parsedConversation(s rollout.State) []rollout.Message {
	conversation, _ := s.Conversation(s.ContextVersion)
	all := conversation.AppendTo(nil)
	parse := func(covers int, tr *rollout.Transition) {
		if tr == nil || covers < 1 || covers > len(all) {
			return
		}
		m := &all[covers-1]
		if c, ok := tr.Action.(rollout.TokenChunk); ok && c.Final && m.Role == rollout.RoleAssistant && strings.TrimSpace(m.Content) != c.Reply {
			m.Content, m.Reasoning = c.Reply, c.Reasoning
		}
	}
	parse(len(all), s.Settled)
	for t := range s.Backward() {
		if t.Tag == rollout.TagTask && t.ContextVersion == s.ContextVersion {
			parse(t.Covers, t.Transition)
		}
		if t.Main() && t.Covers == len(all) {
			tidyCompletion(all, t)
		}
	}
	return all
}

// tidyCompletion gives rewards the last reply of a plain completion as they get that of a chat, so that " Lima" equals
// "Lima". Rows keep its blanks, because their messages are the pieces of one text.
func tidyCompletion(messages []rollout.Message, last *rollout.Turn) {
	if c := last.Conversation; c != nil && c.Plain {
		reply := &messages[len(messages)-1]
		reply.Content = sampled.Tidy(reply.Content)
	}
}

// isSingleStep reports whether the main conversation of a program has only one reply. Earlier turns of that agent
// are then steps with prompts of their own.
func isSingleStep(s rollout.State) bool {
	last := s.Live()
	return last != nil && last.Conversation != nil && last.Covers == len(s.Seed)+1
}

// tokens returns the ids of the first prompt of the present conversation, and those after it.
func tokens(s rollout.State) (prompt, generated []rollout.TokenID) {
	last := s.Live()
	if last == nil {
		return nil, nil
	}
	first := last
	singleStep := isSingleStep(s)
	for t := range s.History() {
		if !t.Main() {
			continue
		}
		if t.ContextVersion != last.ContextVersion || singleStep {
			break
		}
		if t.Tag == rollout.TagTask {
			first = t
		}
	}
	n := min(first.PrefixLen, last.PrefixLen)
	// A template can drop the end of a prompt, such as <think>, from the history.
	if begun := first.Context.Truncate(n); !last.Context.HasPrefix(begun) {
		n = sort.Search(n, func(i int) bool { return !last.Context.HasPrefix(begun.Truncate(i + 1)) })
	}
	return last.Context.Truncate(n).Slice(), last.Context.From(n)
}
