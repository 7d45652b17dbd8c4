// Package export writes rollouts of a run as conversations for supervised fine-tuning.
//
//  1. Only rollouts that ended are written: no value probe, and none that failed, was cancelled or was pruned.
//  2. A rollout gives one conversation for each agent and context. So there is one before a fold and one
//     after it, and none of the fold itself, whose messages a run does not keep.
//  3. A conversation that a later one of its agent continues is left out, and so is a reply that an agent
//     program did not use.
//  4. If agents have their own scores, each is chosen by its own, so the loser of a game is no success.
//  5. The same run gives the same file.
//  6. The file has the bytes of its pictures, in the form that TRL reads.
package export

import (
	"bytes"
	"cmp"
	"encoding/json"
	"iter"
	"slices"
	"strings"

	"focus/dataset"
	"focus/rollout"
)

// Choice says which rollouts are written.
type Choice struct {
	Query dataset.Query
	// PerTask is the most rollouts of a task, over all epochs. Those with the highest reward are taken, for each
	// agent that has its own. 0 means all.
	PerTask int
	// Truncated also takes rollouts that a limit ended, or that have a cut reply.
	Truncated bool
	// Crashed also takes rollouts whose agent program ended with an error.
	Crashed bool
}

// Chosen are rollouts of a run. The counts are of those that match the query.
type Chosen struct {
	Rollouts, Truncated, Crashed, Unfinished int
	// Tools are given to rows that have none.
	Tools json.RawMessage

	run     *dataset.Run
	keepCut bool
	taken   map[side]bool
	// pictures says that the file has the column `images`.
	pictures bool
}

// side is a rollout, or one of its agents if they have their own scores.
type side struct {
	// place is the position of the rollout in the files. Its id would not do, because an id can come twice if a
	// training was rolled back.
	place int
	agent string
}

func sideOf(place int, s *dataset.Sample) side {
	if s.Info.AgentRewards == nil {
		return side{place: place}
	}
	return side{place, s.Agent}
}

// candidate is a side with the entry of its rollout, in which the reward is that of the side.
type candidate struct {
	*dataset.Entry
	side
}

// agentRewards returns the rewards of agents that have their own, by the place of their rollout. An index does not
// have those scores, so it reads the rows of such a run.
func agentRewards(run *dataset.Run, parts []*dataset.Part) (map[int]map[string]*float64, error) {
	rewards := map[int]map[string]*float64{}
	hasScores := func(p *dataset.Part) bool {
		return slices.ContainsFunc(p.Rollouts, func(e dataset.Entry) bool { return e.AgentsScored })
	}
	if !slices.ContainsFunc(parts, hasScores) {
		return rewards, nil
	}
	place := 0
	for s, err := range run.Samples() {
		if err != nil {
			return nil, err
		}
		if s.Info.AgentRewards != nil && !s.Unused() {
			if rewards[place] == nil {
				rewards[place] = map[string]*float64{}
			}
			rewards[place][strings.Clone(s.Agent)] = s.Reward
		}
		place += oneIf(s.IsLastRow)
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

// Choose reads the index of a run.
func Choose(run *dataset.Run, c Choice) (*Chosen, error) {
	parts, err := run.Indexes()
	if err != nil {
		return nil, err
	}
	agents, err := agentRewards(run, parts)
	if err != nil {
		return nil, err
	}
	out := &Chosen{run: run, keepCut: c.Truncated, taken: map[side]bool{}}
	tasks := map[[3]string][]candidate{}
	place := 0
	for _, p := range parts {
		for i := range p.Rollouts {
			e := &p.Rollouts[i]
			sides := slices.DeleteFunc(candidates(e, place, agents[place]), func(one candidate) bool { return !c.Query.Match(p, one.Entry) })
			switch {
			case len(sides) == 0: // it is in none of the counts
			case e.ID == "" || e.Stop == "" || !e.Stop.Scored():
				out.Unfinished++
			case e.Stop == rollout.StopProgramFailed && !c.Crashed:
				// The conversation breaks off, often at the very reply that the program could not use.
				out.Crashed++
			case (e.Truncated || e.Stop.Truncated()) && !c.Truncated:
				// A model that is trained on a cut conversation learns to stop in the middle.
				out.Truncated++
			default:
				for _, one := range sides {
					task := [3]string{p.Trees[e.Tree].Source, string(p.Trees[e.Tree].Task), one.agent}
					tasks[task] = append(tasks[task], one)
				}
			}
			if e.ID != "" {
				place++
			}
		}
	}
	places := map[int]bool{}
	for _, all := range tasks {
		// A rollout without a reward comes last, also after one with the reward -1. The id decides a
		// tie, so that the choice does not depend on which rollout ended first.
		slices.SortStableFunc(all, func(a, b candidate) int {
			return cmp.Or(cmp.Compare(oneIf(b.Scored), oneIf(a.Scored)), cmp.Compare(b.Reward, a.Reward), cmp.Compare(a.ID, b.ID))
		})
		for _, one := range all[:min(len(all), cmp.Or(c.PerTask, len(all)))] {
			out.taken[one.side] = true
			places[one.place] = true
		}
	}
	out.Rollouts = len(places)
	out.pictures, err = out.hasPictures()
	return out, err
}

func oneIf(yes bool) int {
	if yes {
		return 1
	}
	return 0
}

// conversations iterates over the rows that are written. It stops after an error.
func (c *Chosen) conversations() iter.Seq2[*dataset.Sample, error] {
	return func(yield func(*dataset.Sample, error) bool) {
		var rows []*dataset.Sample
		place := 0
		for s, err := range c.run.Samples() {
			if err != nil {
				yield(nil, err)
				return
			}
			if c.taken[sideOf(place, s)] && s.Kind == dataset.KindTask && s.Messages != nil && !s.Unused() {
				if s.Tools == nil {
					s.Tools = c.Tools
				}
				// The replies of a conversation that this one continues would be trained twice.
				rows = slices.DeleteFunc(rows, func(earlier *dataset.Sample) bool { return continues(s, earlier) })
				rows = append(rows, s)
			}
			if !s.IsLastRow {
				continue
			}
			for _, row := range rows {
				if !c.keepCut && endsCut(row) {
					continue
				}
				if !yield(row, nil) {
					return
				}
			}
			rows = nil
			place++
		}
	}
}

// continues reports whether the conversation of a row begins with that of an earlier one. This is so
// if the chat template writes old replies in another way than they were sampled.
func continues(s, earlier *dataset.Sample) bool {
	return s.Agent == earlier.Agent && bytes.Equal(s.Tools, earlier.Tools) && bytes.HasPrefix(s.Messages, bytes.TrimSuffix(earlier.Messages, []byte("]")))
}

// endsCut reports whether the last reply of a row was cut. Older runs say so only in its turn.
func endsCut(s *dataset.Sample) bool {
	return len(s.Info.Turns) > 0 && s.Info.Turns[len(s.Info.Turns)-1].Finish == rollout.FinishLength
}

// toolsOf returns the tools as a text, which TRL parses. Readers would merge the schemas of a list.
func toolsOf(s *dataset.Sample) string { return cmp.Or(string(s.Tools), "[]") }
