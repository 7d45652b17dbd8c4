package agent

import (
	"fmt"
	"slices"
	"strings"

	"focus/env"
	"focus/rollout"
)

// checkEnvText refuses a value of [env.Abilities].Text that the agent cannot serve.
func (a *Agent) checkEnvText() error {
	switch text := a.envCan.Text; text {
	case "", env.TextAnswer, env.TextPromptAndReply:
		return nil
	case env.TextReply:
		if a.can.Text == nil {
			return fmt.Errorf("the environment reads the text %q, and the abilities of the policy have no function Text: set env.text to answer", text)
		}
		return nil
	default:
		return fmt.Errorf("the environment asks for the text %q, which is not answer, reply or prompt_and_reply", text)
	}
}

// chooseText adds the text that the environment asks for to the action of a whole reply. The turn keeps its action,
// so a replay sends the same text.
func (st *step) chooseText(taken *Taken) (err error) {
	if text := st.agent.envCan.Text; text == "" || text == env.TextAnswer {
		return nil
	}
	if calls, ok := taken.Action.(rollout.Calls); ok && len(calls.Calls) == 0 {
		taken.Action = rollout.Text{Content: calls.Content}
	}
	switch action := taken.Action.(type) {
	case rollout.Text:
		action.Chosen, err = st.textForEnv(taken)
		taken.Action = action
	case rollout.TokenChunk:
		if action.Final || st.wantsAnswer() {
			action.Chosen, err = st.textForEnv(taken)
			taken.Action = action
		}
	}
	return err
}

// textForEnv returns the text of a reply for an environment that asks for more than the answer. It decodes all ids that
// the parser has read: a prefill, all segments, and what context managers have written.
func (st *step) textForEnv(taken *Taken) (*string, error) {
	a, s := st.agent, st.state
	ids := joinIDs(st.reply.soFar(), taken.Turn.Sampled())
	if a.envCan.Text == env.TextReply {
		return new(upToStop(a.can.Text(ids), taken.Stop)), nil
	}
	// The environment gets the task's first prompt, without the tools of a context manager. With the current prompt,
	// the same replies would get different rewards under different managers.
	first, err := a.cfg.Policy.Prepare(s.Seed, a.toolsOfEnv(&s.Task, s.SeedTools))
	if err != nil {
		return nil, fmt.Errorf("render the prompt for env.text: %w", err)
	}
	prompt := first.Tokens.Truncate(first.Tokens.Len() - first.Prefill)
	text, _ := a.can.Decode(slices.Concat(prompt.Slice(), ids))
	return new(upToStop(text, taken.Stop)), nil
}

// upToStop cuts a text after its stop string, as a server does. The last id can reach beyond the string,
// such as ">." for "</sql>".
func upToStop(text, stop string) string {
	at := strings.LastIndex(text, stop)
	if at < 0 {
		return text
	}
	return text[:at+len(stop)]
}
