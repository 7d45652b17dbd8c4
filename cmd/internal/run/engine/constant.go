package engine

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"focus/cmd/internal/run/tally"
	"focus/env/reward"
	"focus/internal/notice"
	"focus/rollout"
	"focus/search"
)

const (
	// firstGroups is how many groups must have one value until the user is told. If half of all groups are
	// unsolved, that happens by chance in one job of 256.
	firstGroups = 8
	// shownEnd is how many characters of each end of a long text are shown.
	shownEnd = 200
	// triedRollouts is how many rollouts of a group are scored again in the other form, within trialTime.
	triedRollouts = 4
	trialTime     = 20 * time.Second
)

// RewardValues says what one reward has given to the rollouts of a group.
type RewardValues struct {
	// Reward is the name, and Key the value of its key `text`.
	Reward, Key string
	Rollouts    int
	// Works says that the values differ, or that one of them shows that the text is the right one. Otherwise all
	// rollouts have Value, and Text is what the reward has read of the first.
	Works bool
	Value float64
	Text  string
	// OtherForm is the result of [reward.Reward].OtherForm.
	OtherForm string
	// TakesEpisode says that no key chooses its text.
	TakesEpisode bool
	// OfEnv says that the values come from the environment or the agent program. They have no Text.
	OfEnv bool
}

// earlyReward is a reward for which a group is one of the first.
type earlyReward struct {
	index int
	// constant says that all its groups so far have one value.
	constant bool
}

// isOfEnv reports whether a part of the rewards comes from the environment. The part after the last reward stands
// for the environment's own score.
func (s *source) isOfEnv(part int) bool {
	return part == len(s.Rewards) || s.Rewards[part].Input == nil && s.Rewards[part].ReadsEnv
}

func (s *source) isWatched(part int) bool {
	if part == len(s.Rewards) {
		return !s.Judged() && s.Teacher == nil // a game without rewards still returns 0 from `step`, and a teacher needs none
	}
	return s.Rewards[part].Input != nil || s.isOfEnv(part)
}

// partOf returns one part of the rewards of a rollout. It has no value if the rollout has none.
func (s *source) partOf(end *rollout.State, part int) rollout.Part {
	if part < len(end.Parts) {
		return end.Parts[part]
	}
	value, scored := end.Reward()
	if part < len(s.Rewards) || !scored || !end.Done() || !end.Reason().Scored() || end.BrokenEnd() != nil {
		return rollout.Part{}
	}
	got := rollout.Part{Value: &value}
	if end.Settled != nil {
		got.Agents = end.Settled.Agents
	}
	return got
}

// countValued counts a group, and returns the rewards for which it is one of the first.
func (s *source) countValued(t *search.Tree) (rewards []earlyReward) {
	for i := range s.valued {
		if !s.isWatched(i) || s.valued[i].groups >= firstGroups {
			continue
		}
		if v, _ := s.valuesIn(t, i); v.Rollouts > 0 {
			s.valued[i].add(v)
			rewards = append(rewards, earlyReward{index: i, constant: !s.valued[i].Works})
		}
	}
	return rewards
}

// valuesOf returns what these rewards have given to a group. It can wait for a reward, and for a server that renders
// the chat template.
func (s *source) valuesOf(t *search.Tree, rewards []earlyReward) (all []RewardValues) {
	for _, r := range rewards {
		v, first := s.valuesIn(t, r.index)
		if v.OfEnv {
			all = append(all, v)
			continue
		}
		p := s.Rewards[r.index]
		if !v.Works {
			sample, err := s.scorer.sample(first[0])
			if err != nil {
				continue // the group has its rewards, and a warning is no reason to lose it
			}
			v.Text = p.Input(s.scorer.samplesFor(p, []reward.Sample{sample})[0])
		}
		v.TakesEpisode = p.TakesEpisode
		if r.constant && p.OtherForm != nil {
			v.OtherForm = s.tryOtherForm(p, first)
		}
		all = append(all, v)
	}
	return all
}

// tryOtherForm has a context of its own, because that of the engine ends before the last groups are written.
func (s *source) tryOtherForm(p Reward, states []rollout.State) string {
	var samples []reward.Sample
	for _, state := range states {
		sample, err := s.scorer.sample(state)
		if err != nil {
			return ""
		}
		samples = append(samples, sample)
	}
	ctx, cancel := context.WithTimeout(context.Background(), trialTime)
	defer cancel()
	return p.OtherForm(ctx, s.scorer.samplesFor(p, samples))
}

// valuesIn reads one part of the rewards in a tree, and returns the first few rollouts that have a value.
func (s *source) valuesIn(t *search.Tree, part int) (v RewardValues, first []rollout.State) {
	var p Reward
	if part < len(s.Rewards) {
		p = s.Rewards[part]
	}
	v = RewardValues{Reward: p.Name, Key: p.Text, OfEnv: s.isOfEnv(part)}
	findsAnswer := p.FindsAnswer || v.OfEnv && s.EnvFindsAnswer
	for n := range t.Leaves() {
		got := s.partOf(&n.State, part)
		if got.Value == nil || got.Failure != nil {
			continue // a broken reward has a warning of its own
		}
		if v.Rollouts == 0 {
			v.Value = *got.Value
		}
		if len(first) < triedRollouts {
			first = append(first, n.State)
		}
		v.Rollouts++
		// If one agent wins what the other loses, all rollouts have the same value.
		v.Works = v.Works || *got.Value != v.Value || len(got.Agents) > 0 || findsAnswer && v.Value > 0
	}
	return v, first
}

// ConstantRewards finds the rewards that give one value to all of their first groups. Such a reward often looks
// for a mark that its text does not have. It is safe for concurrent use.
type ConstantRewards struct {
	mu      sync.Mutex
	watched []*watchedReward
}

type watchedReward struct {
	RewardValues
	source string
	task   rollout.TaskID
	groups int
	// count adds up the counts of these groups.
	count tally.Tally
}

// add counts one more group.
func (w *watchedReward) add(v RewardValues) {
	w.groups++
	if w.groups == 1 {
		w.RewardValues = v
		return
	}
	w.Rollouts += v.Rollouts
	w.Works = w.Works || v.Works || v.Value != w.Value
	w.OtherForm = cmp.Or(w.OtherForm, v.OtherForm)
}

// Add takes a group of the run.
func (c *ConstantRewards) Add(g Group) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, v := range g.FirstValues {
		at := slices.IndexFunc(c.watched, func(w *watchedReward) bool { return w.source == g.Task.Source && w.Reward == v.Reward })
		if at < 0 {
			at = len(c.watched)
			c.watched = append(c.watched, &watchedReward{source: g.Task.Source, task: g.Task.ID})
		}
		if w := c.watched[at]; w.groups < firstGroups {
			w.add(v)
			w.count.Add(&g.Count)
		}
	}
}

// Warn warns of each reward that has had all of its first groups.
func (c *ConstantRewards) Warn(to *notice.Channel) {
	c.warn(to, func(w *watchedReward) bool { return w.groups == firstGroups })
}

// WarnAtEnd is Warn for a run that has ended with fewer groups. A few tasks that all get 1 are just easy,
// unless the other form gives other values.
func (c *ConstantRewards) WarnAtEnd(to *notice.Channel) {
	c.warn(to, func(w *watchedReward) bool { return w.Rollouts > 1 && (w.Value != 1 || w.OtherForm != "") })
}

func (c *ConstantRewards) warn(to *notice.Channel, due func(*watchedReward) bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, w := range c.watched {
		if !w.Works && due(w) {
			to.WarnAbout(w.code(), w.source+" "+w.Reward, w.warning())
		}
	}
}

func (w *watchedReward) code() notice.Code {
	if w.OfEnv {
		return notice.EnvRewardConstant
	}
	return notice.RewardConstant
}

func (w *watchedReward) warning() string {
	name, key := "reward "+w.Reward, "reward.text"
	if w.Reward == "" {
		name = "the environment"
	}
	if w.source != "" {
		name += " of " + w.source
	}
	// Another form with other values proves a fault of the reward, and no obstacle explains a success.
	if obstacle := w.count.Obstacle(); obstacle != "" && w.OtherForm == "" && w.Value <= 0 {
		return fmt.Sprintf("%s gave %g to each of the first %d rollouts, but need not be the cause: %s", name, w.Value, w.Rollouts, obstacle)
	}
	if w.OfEnv {
		return fmt.Sprintf("%s gave %g to each of the first %d rollouts. Read one with `focus inspect`, and check that its replies have the expected form", name, w.Value, w.Rollouts)
	}
	if w.TakesEpisode {
		return fmt.Sprintf("%s gave %g to each of the first %d rollouts. In task %s, episode.answer was %.300q. Try the reward on Run.episodes()", name, w.Value, w.Rollouts, w.task, w.Text)
	}
	if w.OtherForm != "" {
		return fmt.Sprintf("%s gave %g to each of the first %d rollouts. %s", name, w.Value, w.Rollouts, w.OtherForm)
	}
	if w.Key != "" {
		key += " (now " + w.Key + ")"
	}
	return fmt.Sprintf("%s gave %g to each of the first %d rollouts. In task %q it got the text %s. If it needs another text, set %s "+
		"to answer (without the reasoning), reply (with it) or prompt_and_reply; see `focus help reference/rewards`",
		name, w.Value, w.Rollouts, w.task, quotedEnds(w.Text), key)
}

// quotedEnds leaves out the middle of a long text, because rewards look for marks at both ends.
func quotedEnds(text string) string {
	all := []rune(text)
	if len(all) <= 2*shownEnd {
		return fmt.Sprintf("%q", text)
	}
	return fmt.Sprintf("%q … %q", string(all[:shownEnd]), string(all[len(all)-shownEnd:]))
}
