package engine

import (
	"context"
	"slices"

	"focus/env/reward"
	"focus/internal/batch/facts"
	"focus/internal/fault/blame"
	"focus/internal/turn/outline"
	"focus/rollout"
)

// samples converts rollouts into the input of the rewards. It fails if the server that renders the chat template fails.
func (j *rewardScorer) samples(ctx context.Context, states []*rollout.State) ([]reward.Sample, *rollout.Failure) {
	all := make([]reward.Sample, len(states))
	for i, s := range states {
		err := blame.Await(ctx, func() (err error) {
			all[i], err = j.sample(*s)
			return err
		})
		if err != nil {
			return nil, blame.Failure(blame.Of(err), reward.CauseUnreachable, err)
		}
	}
	return all, nil
}

// sample converts the episode of a rollout into the input of the rewards.
func (j *rewardScorer) sample(s rollout.State) (reward.Sample, error) {
	episode := s.Episode()
	main := outline.Main(&s, episode)
	out := reward.Sample{
		Task: s.Task, Prompt: main.Prompt, Completion: outline.Completion(main), Output: s.Output,
		Stop: s.Reason(), Truncated: s.Truncated || s.Reason().Truncated(), Single: j.single && len(s.Task.Tools) == 0,
		Seed: rollout.DeriveSeed("reward", string(j.seed), string(s.Task.Key()), s.Branch),
	}
	if v, ok := s.Reward(); ok {
		out.Outcome = &v
	}
	if s.Settled != nil {
		out.AgentOutcomes = s.Settled.Agents
	}
	if t := facts.LastTransition(s); t != nil {
		out.Session = t.Session
	}
	out.Notes = outline.Notes(&s, main)
	if j.takesEpisodes() {
		out.End = new(s)
	}
	if len(main.Replies) == 0 {
		return out, nil
	}
	out.FirstTurn = main.Replies[0].Number
	if main.Replies[0].Agent != "" {
		out.Agents = messagesOfAgents(episode)
		// A rollout of an agent program that offers tools counts as multi-turn, even if the model has answered at once.
		// The program would have gone on after a call.
		out.MultiTurn = slices.ContainsFunc(main.Replies[0].Turns, offersTools)
		for _, r := range main.Replies {
			out.Turns = append(out.Turns, r.Number)
		}
		for _, r := range episode.Numbered() {
			out.TurnAgents = append(out.TurnAgents, r.Agent)
		}
	}
	if !slices.ContainsFunc(j.rewards, func(r Reward) bool { return !r.NoText }) {
		return out, nil
	}
	err := j.addText(&out, main)
	return out, err
}

func (j *rewardScorer) takesEpisodes() bool {
	for i := range j.rewards {
		if j.rewards[i].TakesEpisode {
			return true
		}
	}
	return false
}

func offersTools(t *rollout.Turn) bool { return t.Conversation != nil && len(t.Conversation.Tools) > 0 }

// addText gives a sample the ids and the text of its conversation.
func (j *rewardScorer) addText(out *reward.Sample, main rollout.Episode) (err error) {
	out.PromptTokens, out.Tokens, err = j.sequences.of(out.Task, main)
	if err != nil {
		return err
	}
	out.Text = j.text(out.Tokens)
	if !slices.ContainsFunc(j.rewards, func(r Reward) bool { return !r.NoText && !r.NoTokens }) {
		out.PromptTokens, out.Tokens = nil, nil
	}
	if len(out.Completion) == 1 && out.Completion[0].Content == out.Text {
		// Equal texts share their memory, so that only one copy is kept while the rollout waits for its reward.
		out.Text = out.Completion[0].Content
	}
	return nil
}

// messagesOfAgents returns the conversations of each agent of a program, one after the other.
func messagesOfAgents(e rollout.Episode) map[string][]rollout.Message {
	all := map[string][]rollout.Message{}
	for _, c := range e.Conversations() {
		name := c.Replies[0].Agent
		all[name] = append(all[name], c.Prompt...)
		all[name] = append(all[name], outline.Completion(c)...)
	}
	return all
}
