// Package export writes rollouts of a run as conversations for supervised fine-tuning.
//
//  1. Only rollouts that ended are written: no value probe, and none that failed, was cancelled or was pruned.
//  2. A rollout gives one conversation for each agent and context. So there is one before a fold and one
//     after it, and none of the fold itself, whose messages a run does not keep.
//  3. A conversation that a later one of its agent continues is left out, and so is a reply that an agent
//     program did not use.
//  4. The same run gives the same file.
package export

import (
	"bytes"
	"cmp"
	"encoding/json"
	"iter"
	"slices"

	"focus/dataset"
	"focus/rollout"
)

// Choice says which rollouts are written.
type Choice struct {
	Query dataset.Query
	// PerTask is the most rollouts of a task, over all epochs. Those with the highest reward are taken. 0 means all.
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
	// places has the positions of the rollouts in the files. Their ids would not do, because an id can
	// come twice if a training was rolled back.
	places map[int]bool
}

// Choose reads the index of a run.
func Choose(run *dataset.Run, c Choice) (*Chosen, error) {
	parts, err := run.Indexes()
	if err != nil {
		return nil, err
	}
	type candidate struct {
		*dataset.Entry
		place int
	}
	out := &Chosen{run: run, keepCut: c.Truncated, places: map[int]bool{}}
	tasks := map[[2]string][]candidate{}
	place := 0
	for _, p := range parts {
		for i := range p.Rollouts {
			e := &p.Rollouts[i]
			switch {
			case !c.Query.Match(p, e): // it is in none of the counts
			case e.ID == "" || e.Stop == "" || !e.Stop.Scored():
				out.Unfinished++
			case e.Stop == rollout.StopProgramFailed && !c.Crashed:
				// The conversation breaks off, often at the very reply that the program could not use.
				out.Crashed++
			case (e.Truncated || e.Stop.Truncated()) && !c.Truncated:
				// A model that is trained on a cut conversation learns to stop in the middle.
				out.Truncated++
			default:
				task := [2]string{p.Trees[e.Tree].Source, string(p.Trees[e.Tree].Task)}
				tasks[task] = append(tasks[task], candidate{e, place})
			}
			if e.ID != "" {
				place++
			}
		}
	}
	for _, all := range tasks {
		// A rollout without a reward comes last, also after one with the reward -1. The id decides a
		// tie, so that the choice does not depend on which rollout ended first.
		slices.SortStableFunc(all, func(a, b candidate) int {
			return cmp.Or(cmp.Compare(oneIf(b.Scored), oneIf(a.Scored)), cmp.Compare(b.Reward, a.Reward), cmp.Compare(a.ID, b.ID))
		})
		for _, one := range all[:min(len(all), cmp.Or(c.PerTask, len(all)))] {
			out.places[one.place] = true
		}
	}
	out.Rollouts = len(out.places)
	return out, nil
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
			if c.places[place] && s.Kind == dataset.KindTask && s.Messages != nil && !s.Unused() {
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
