package dataset

import (
	"crypto/sha256"
	"fmt"
	"iter"

	"focus/internal/task/taskcontent"
	"focus/internal/text/figures"
	"focus/rollout"
)

// Summarize counts the rollouts of some parts of a run.
func Summarize(parts []*Part, q Query, limit int) Summary {
	s := newSummarizer(q, limit)
	for _, p := range parts {
		s.add(p)
	}
	return s.summary()
}

// SummarizeParts is [Summarize] for parts that come one at a time, as from [Run.Parts]. It keeps none of them.
func SummarizeParts(parts iter.Seq2[*Part, error], q Query, limit int) (Summary, error) {
	s := newSummarizer(q, limit)
	for p, err := range parts {
		if err != nil {
			return Summary{}, err
		}
		s.add(p)
	}
	return s.summary(), nil
}

// summarizer has the sums of the parts so far.
type summarizer struct {
	query Query
	limit int

	out     Summary
	sources sourceLines
	tasks   taskcontent.Numbering[taskHash]
	parts   int
	rewards float64
	// forStopped is what the successes add to their count for the paths that lots have stopped.
	forStopped float64
	// turns is the sum over the rollouts that have rows, and withRows counts these.
	turns, withRows int
}

// taskHash stands for the source and the id of a task. It is smaller than they are, and the garbage collector need not
// read it.
type taskHash [16]byte

func hashOfTask(t TreeEntry) taskHash {
	sum := sha256.Sum256(fmt.Appendf(nil, "%q%q", t.Source, t.Task))
	return taskHash(sum[:])
}

func newSummarizer(q Query, limit int) *summarizer {
	out := Summary{Stops: map[rollout.StopReason]int{}, Failures: map[string]int{}, SolvedAbove: Metadata{}.SolvedAbove()}
	return &summarizer{query: q, limit: limit, out: out, sources: sourceLines{}}
}

func (s *summarizer) add(p *Part) {
	if s.parts == 0 {
		s.out.SolvedAbove = p.solvedAbove()
	}
	s.parts++
	s.sources.add(p)
	s.out.countLeftOut(p)
	s.out.countMistakes(p)
	for _, t := range p.Trees {
		s.addTree(t)
	}
	for i := range p.Rollouts {
		s.addRollout(p, &p.Rollouts[i])
	}
}

func (s *summarizer) addTree(t TreeEntry) {
	s.out.Tasks++
	s.out.SampledTokens += t.Tokens
	s.out.SampledTurns += int(t.Turns)
	s.out.ToolCalls += t.ToolCalls
	s.out.Folds += t.Folds
	s.out.NoSpread += oneIf(t.ZeroSpread)
	if t.Task == "" {
		return // it is not known whether such a tree repeats a task
	}
	_, again := s.tasks.Of(hashOfTask(t), t.Content)
	s.out.Repeats += oneIf(again)
}

func (s *summarizer) addRollout(p *Part, e *Entry) {
	out := &s.out
	out.countErrors(p, e)
	if e.Probe {
		out.Probes++
		return
	}
	out.Rollouts++
	out.Truncated += oneIf(e.Truncated)
	out.Stops[e.Stop]++
	if e.ID != "" {
		s.withRows++
		s.turns += int(e.Turns)
	}
	if e.measures() {
		out.Scored++
		out.Positive += oneIf(e.Positive())
		out.Successes += oneIf(e.Success())
		s.forStopped += e.successesForStopped()
		s.rewards += e.Reward + e.ForStopped
	}
	if e.ID == "" && len(s.query.terms) == 0 || !s.query.Match(p, e) {
		return
	}
	out.Matching++
	if s.limit == 0 || len(out.First) < s.limit {
		out.First = append(out.First, e.line(p))
	}
}

func (s *summarizer) summary() Summary {
	out := s.out
	out.Sources = s.sources.sorted()
	out.Successes = figures.Successes(out.Successes, s.forStopped, out.Scored)
	if out.Scored > 0 {
		out.MeanReward = s.rewards / float64(out.Scored)
	}
	if s.withRows > 0 {
		out.MeanTurns = float64(s.turns) / float64(s.withRows)
	}
	return out
}
