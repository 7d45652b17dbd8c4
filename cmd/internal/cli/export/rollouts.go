package export

import (
	"cmp"
	"slices"
	"sort"
	"strings"

	"focus/dataset"
	"focus/internal/task/taskcontent"
	"focus/rollout"
)

// candidate is a side with the entry of its rollout, in which the reward is that of the side.
type candidate struct {
	*dataset.Entry
	side
}

// agentRewards returns the rewards of agents that have their own, by the index of their rollout in a part. An index
// does not have those scores, so it reads the rows of such a part.
func agentRewards(run *dataset.Run, p *dataset.Part) (map[int]map[string]*float64, error) {
	rewards := map[int]map[string]*float64{}
	if !slices.ContainsFunc(p.Rollouts, func(e dataset.Entry) bool { return e.AgentsScored }) {
		return rewards, nil
	}
	shard := *run
	shard.Manifest.Shards = []dataset.Shard{*p.Pair.Samples}
	at := 0
	for s, err := range shard.Samples() {
		if err != nil {
			return nil, err
		}
		if s.Info.AgentRewards != nil && !s.Unused() {
			if rewards[at] == nil {
				rewards[at] = map[string]*float64{}
			}
			rewards[at][strings.Clone(s.Agent)] = s.Reward
		}
		at += oneIf(s.IsLastRow)
	}
	return rewards, nil
}

// candidates returns the sides of a rollout. agents is nil unless they have their own scores.
func candidates(e *dataset.Entry, place int, agents map[string]*float64) (all []candidate) {
	if !e.AgentsScored || agents == nil {
		return []candidate{{e, side{place: place}}}
	}
	for name, reward := range agents {
		own := *e
		own.Scored = reward != nil
		own.Reward = *cmp.Or(reward, new(0.0))
		all = append(all, candidate{&own, side{place, name}})
	}
	return all
}

// chooser takes the rollouts of a run, part by part. Only with [Choice].PerTask it keeps more of them than some bits.
type chooser struct {
	*Chosen
	// place is that of the next rollout with rows.
	place int
	// counted has the rollouts of which a side is taken.
	counted sides
	// best has the best sides so far, the best first.
	best map[contest][]rank
	// tasks numbers the different tasks.
	tasks taskcontent.Numbering[taskName]
}

// contest is a task, and an agent if it has its own scores. [Choice].PerTask holds for each.
type contest struct {
	// task is a number of [chooser].tasks.
	task  int
	agent string
}

// taskName is what a run calls a task. A training can give the same one to tasks with another content.
type taskName struct {
	source string
	id     rollout.TaskID
}

// rank has what decides between the sides of a contest.
type rank struct {
	scored bool
	reward float64
	id     rollout.RolloutID
	place  int
}

// beats puts a rollout without a reward last, also after one with the reward -1. The id decides a tie, so that the
// choice does not depend on which rollout ended first.
func (a rank) beats(b rank) bool {
	return cmp.Or(cmp.Compare(oneIf(b.scored), oneIf(a.scored)), cmp.Compare(b.reward, a.reward), cmp.Compare(a.id, b.id)) < 0
}

func (c *Chosen) chooseRollouts() error {
	c.taken, c.beginsTree = sides{}, sides{}
	ch := chooser{Chosen: c, counted: sides{}, best: map[contest][]rank{}}
	for p, err := range c.run.Parts() {
		if err != nil {
			return err
		}
		if err := ch.addPart(p); err != nil {
			return err
		}
	}
	for of, best := range ch.best {
		for _, r := range best {
			ch.take(side{r.place, of.agent})
		}
	}
	return nil
}

func (c *chooser) addPart(p *dataset.Part) error {
	agents, err := agentRewards(c.run, p)
	if err != nil {
		return err
	}
	for i := range p.Rollouts {
		e := &p.Rollouts[i]
		if i == 0 || e.Tree != p.Rollouts[i-1].Tree {
			c.beginsTree.add(side{place: c.place})
		}
		matching := slices.DeleteFunc(candidates(e, c.place, agents[i]), func(one candidate) bool { return !c.choice.Query.Match(p, one.Entry) })
		switch {
		case len(matching) == 0: // it is in none of the counts
		case e.ID == "" || e.Stop == "" || !e.Stop.Scored() || e.Stop == rollout.StopLot:
			c.Unfinished++
		case e.Stop == rollout.StopProgramFailed && !c.choice.Crashed:
			// The conversation breaks off, often at the very reply that the program could not use.
			c.Crashed++
		case (e.Truncated || e.Stop.Truncated()) && !c.choice.Truncated:
			// A model that is trained on a cut conversation learns to stop in the middle.
			c.Truncated++
		default:
			for _, one := range matching {
				c.offer(&p.Trees[e.Tree], one)
			}
		}
		if e.ID != "" {
			c.place++
		}
	}
	return nil
}

// offer takes a side, or keeps it for as long as it is among the best of its task.
func (c *chooser) offer(t *dataset.TreeEntry, one candidate) {
	most := c.choice.PerTask
	if most == 0 {
		c.take(one.side)
		return
	}
	task, _ := c.tasks.Of(taskName{t.Source, t.Task}, t.Content)
	of := contest{task, one.agent}
	best := c.best[of]
	own := rank{one.Scored, one.Reward, one.ID, one.place}
	at := sort.Search(len(best), func(i int) bool { return own.beats(best[i]) })
	if at == most {
		return
	}
	stay := best[:min(len(best), most-1)]
	c.best[of] = slices.Insert(stay, at, own)
}

func (c *chooser) take(s side) {
	c.taken.add(s)
	whole := side{place: s.place}
	c.Rollouts += oneIf(!c.counted.has(whole))
	c.counted.add(whole)
}
