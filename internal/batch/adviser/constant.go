package adviser

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"focus/internal/batch/events"
	"focus/internal/batch/facts"
	"focus/internal/batch/tally"
	"focus/internal/fault/notice"
	"focus/rollout"
	"focus/search"
)

const (
	// firstGroups is the number of groups to which a reward must give one and the same value before the user is warned.
	// If half of all groups are unsolved, that happens by chance in one job of 256.
	firstGroups = 8
	// firstLoneRollouts takes its place if each group has one rollout. A reward that is 1 in a tenth of the rollouts
	// gives only 0 to so many in one job of 800.
	firstLoneRollouts = 64
	// triedRollouts is the number of rollouts of a group that a constant reward scores again, with its input in another
	// form. trialTime limits that trial.
	triedRollouts = 4
	trialTime     = 20 * time.Second
)

// RewardValues says what one reward has given to the rollouts of a group.
type RewardValues struct {
	// Reward is the name of the reward. Key is the value of its key `text`, which chooses the text that it reads.
	Reward, Key string
	Rollouts    int
	// Works says that the reward's values differ, or that one value proves that it reads the right text. Otherwise all
	// rollouts have got Value, and Text is what the reward has read of the first rollout.
	Works bool
	Value float64
	Text  string
	// OtherForm describes the scores that the reward gives if it gets messages in place of a text, or the other way
	// round. It is empty unless they differ; see [reward.Reward].OtherForm.
	OtherForm string
	// TakesEpisode says that the reward reads the whole episode, so the key `text` does not apply to it.
	TakesEpisode bool
	// OfEnv says that the values come from the environment or the agent program. They have no Text.
	OfEnv bool
}

// earlyReward names a reward that is still watched for constant values, because it has scored only a few groups.
type earlyReward struct {
	index int
	// constant says that the reward has given one and the same value to all its groups so far.
	constant bool
}

// isOfEnv reports whether the reward with an index comes from the environment. The index after the last reward stands
// for the environment's own score.
func (s *source) isOfEnv(part int) bool {
	return part == len(s.Rewards) || s.Rewards[part].Input == nil && s.Rewards[part].ReadsEnv
}

func (s *source) isWatched(part int) bool {
	if part == len(s.Rewards) {
		// The environment's score is watched only if the job depends on it. A game without rewards still returns 0 from
		// `step`, and a job with a teacher needs no reward.
		return s.NeedsEnvReward
	}
	return s.Rewards[part].Input != nil || s.isOfEnv(part)
}

// partOf returns what the reward with an index has given to a rollout. The result has no value if the
// rollout was not scored.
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

// recordFirstValues records the values of a group for each reward that is still watched for constant values, and returns
// these rewards.
func (s *source) recordFirstValues(t *search.Tree) (rewards []earlyReward) {
	for i := range s.firstValues {
		if !s.isWatched(i) || s.firstValues[i].hasSeenEnough() {
			continue
		}
		if v, _ := s.valuesIn(t, i); v.Rollouts > 0 {
			s.firstValues[i].add(v)
			rewards = append(rewards, earlyReward{index: i, constant: !s.firstValues[i].Works})
		}
	}
	return rewards
}

// valuesOf returns what the watched rewards have given to a group. It can wait for a reward, and for a server that
// renders the chat template.
func (s *source) valuesOf(t *search.Tree, rewards []earlyReward) (all []RewardValues) {
	for _, r := range rewards {
		v, first := s.valuesIn(t, r.index)
		if v.OfEnv {
			all = append(all, v)
			continue
		}
		p := s.Rewards[r.index]
		if !v.Works {
			samples, err := s.Samples(r.index, first[:1])
			if err != nil {
				// The error is ignored: the group has its rewards, and the text for a warning is no reason to lose it.
				continue
			}
			v.Text = p.Input(samples[0])
		}
		v.TakesEpisode = p.TakesEpisode
		if r.constant && !v.Works && p.OtherForm != nil {
			v.OtherForm = s.tryOtherForm(r.index, first)
		}
		all = append(all, v)
	}
	return all
}

// tryOtherForm lets a constant reward score some rollouts with messages in place of a text or the other
// way round, and returns its report. It has a context.Context of its own, because the engine's ends
// before the last groups are written.
func (s *source) tryOtherForm(part int, ends []rollout.State) string {
	samples, err := s.Samples(part, ends)
	if err != nil {
		return ""
	}
	ctx, cancel := context.WithTimeout(context.Background(), trialTime)
	defer cancel()
	return s.Rewards[part].OtherForm(ctx, samples)
}

// valuesIn returns what one reward has given to the rollouts of a tree, and the first few rollouts that have a value.
func (s *source) valuesIn(t *search.Tree, part int) (v RewardValues, first []rollout.State) {
	var p events.Reward
	if part < len(s.Rewards) {
		p = s.Rewards[part]
	}
	v = RewardValues{Reward: p.Name, Key: p.Text, OfEnv: s.isOfEnv(part)}
	findsAnswer := p.FindsAnswer || v.OfEnv && s.env.FindsAnswer
	for n := range t.Leaves() {
		got := s.partOf(&n.State, part)
		if got.Value == nil || got.Failure != nil {
			// A reward that broke is skipped, because it gets a warning of its own.
			continue
		}
		if v.Rollouts == 0 {
			v.Value = *got.Value
		}
		if len(first) < triedRollouts {
			first = append(first, n.State)
		}
		v.Rollouts++
		// A reward with scores for single agents counts as working. If one agent wins what the other loses, all
		// rollouts have the same total.
		v.Works = v.Works || *got.Value != v.Value || len(got.Agents) > 0 || findsAnswer && v.Value > 0
	}
	return v, first
}

// ConstantRewards finds the rewards that give one and the same value to all of their first groups. Such a reward often
// looks for a tag or marker that is missing from the text that it reads. It is safe for concurrent use.
type ConstantRewards struct {
	mu      sync.Mutex
	watched []*watchedReward
}

type watchedReward struct {
	RewardValues
	source string
	task   rollout.TaskID
	groups int
	// count is the sum of the counts of the watched groups. It can show another cause of a constant reward, such as a
	// limit that most rollouts reach.
	count tally.Tally
}

// add records the values that the reward has given to one more group.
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

// hasSeenEnough reports whether a constant value is no longer likely to be chance.
func (w *watchedReward) hasSeenEnough() bool {
	if w.Rollouts == w.groups {
		return w.groups >= firstLoneRollouts
	}
	return w.groups >= firstGroups
}

// Add records the values that the rewards have given to a finished group.
func (c *ConstantRewards) Add(task rollout.Task, r *Report) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, v := range r.FirstValues {
		at := slices.IndexFunc(c.watched, func(w *watchedReward) bool { return w.source == task.Source && w.Reward == v.Reward })
		if at < 0 {
			at = len(c.watched)
			c.watched = append(c.watched, &watchedReward{source: task.Source, task: task.ID})
		}
		if w := c.watched[at]; !w.hasSeenEnough() {
			w.add(v)
			w.count.Add(&r.Count)
		}
	}
}

// Warn warns of each reward that has given one and the same value to all of its first groups. run has the counts of the
// whole run.
func (c *ConstantRewards) Warn(to *notice.Channel, run *tally.Tally) {
	c.warn(to, run, (*watchedReward).hasSeenEnough)
}

// WarnAtEnd warns of constant rewards in a run that has ended with too few groups for [ConstantRewards.Warn]. A few
// tasks that all get 1 are just easy, unless another form of the reward's input gives other values.
func (c *ConstantRewards) WarnAtEnd(to *notice.Channel, run *tally.Tally) {
	c.warn(to, run, func(w *watchedReward) bool { return w.Rollouts > 1 && (w.Value != 1 || w.OtherForm != "") })
}

func (c *ConstantRewards) warn(to *notice.Channel, run *tally.Tally, due func(*watchedReward) bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, w := range c.watched {
		// A full context has a warning of its own, and a second one would only repeat it.
		if w.endsAtFullContext(run) && to.Shows(notice.LimitReached) && !to.StopsAt(w.code()) {
			continue
		}
		if !w.Works && due(w) {
			to.WarnAbout(w.code(), w.source+" "+w.Reward, w.warning())
		}
	}
}

// endsAtFullContext reports whether a full context explains why the reward has found no success. It must have ended most
// rollouts of the whole run too, because only these counts give the warning about it.
func (w *watchedReward) endsAtFullContext(run *tally.Tally) bool {
	isMostlyFull := func(t *tally.Tally) bool { return t != nil && 2*t.Limits.Ended[rollout.StopContextFull] > t.Finished }
	if w.source != "" {
		run = run.Sources[w.source]
	}
	return isMostlyFull(&w.count) && isMostlyFull(run) && w.OtherForm == "" && w.Value <= 0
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
	// An obstacle such as a full context can explain a constant reward. It does not explain a constant success, nor a
	// reward that gives other values for another form of its input.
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
		name, w.Value, w.Rollouts, w.task, facts.QuotedEnds(w.Text), key)
}
