package dataset

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
)

// countErrors counts the errors of a rollout, and keeps the first of each cause as an example.
func (s *Summary) countErrors(p *Part, e *Entry) {
	tree := &p.Trees[e.Tree]
	for _, err := range e.ErrorExcerpts() {
		s.Failures[err.Cause]++
		if _, known := s.FirstErrors[err.Cause]; known {
			continue
		}
		example := "task " + taskName(tree.Source, tree.Task)
		if e.ID != "" {
			example = fmt.Sprintf("rollout %s of %s", e.ID, example)
		}
		if err.Detail != "" {
			example += ": " + err.Detail
		}
		if s.FirstErrors == nil {
			s.FirstErrors = map[string]string{}
		}
		s.FirstErrors[err.Cause] = example
	}
}

// countMistakes counts the mistakes of a part by their cause.
func (s *Summary) countMistakes(p *Part) {
	for m, at := range p.Mistakes {
		if s.Mistakes == nil {
			s.Mistakes = map[string]int{}
		}
		s.Mistakes[m.Cause] += at.Turns
	}
}

// WithJobCounts returns the summary of all parts of a run with what the job has counted and no row has, such as the
// errors of tries that were repeated, and the mistakes on paths that a search has given up. So it agrees with the
// summary that the job has printed.
func (s Summary) WithJobCounts(m Manifest) Summary {
	var job struct {
		Failures map[string]int `json:"failures"`
		Mistakes map[string]int `json:"failures_shown_to_policy"`
		Turns    int            `json:"turns"`
		Retries  int            `json:"retries"`
		Unused   struct {
			Tokens int `json:"generated_tokens"`
		} `json:"unused_summaries"`
	}
	// The job's counts include deleted shards, which the other numbers lack. The oldest manifests have no counts.
	if m.Deleted > 0 || json.Unmarshal(m.Counts, &job) != nil {
		return s
	}
	// A cause that only the rows have stays, because the job of an earlier release may not have counted it. But the job
	// knows the real cause of an error that has left only its message.
	failures := map[string]int{}
	maps.Copy(failures, s.Failures)
	delete(failures, causeUnrecorded)
	maps.Copy(failures, job.Failures)
	s.Failures = failures
	if len(job.Mistakes) > 0 {
		s.Mistakes = job.Mistakes
	}
	s.SampledTurns = cmp.Or(job.Turns, s.SampledTurns)
	s.Retries = job.Retries
	s.UnusedSummaryTokens = job.Unused.Tokens
	return s
}

// writeErrors prints the errors and the mistakes of a run.
func (s Summary) writeErrors(b *strings.Builder) {
	for _, cause := range slices.Sorted(maps.Keys(s.Failures)) {
		fmt.Fprintf(b, "  %6d   failed by %s", s.Failures[cause], cause)
		if example := s.FirstErrors[cause]; example != "" {
			fmt.Fprintf(b, ", as in %s", oneLine(example))
		}
		b.WriteString("\n")
	}
	if s.Retries > 0 {
		fmt.Fprintf(b, "retries    %d; each try that failed is counted above\n", s.Retries)
	}
	causes := slices.Sorted(maps.Keys(s.Mistakes))
	slices.SortStableFunc(causes, func(a, b string) int { return cmp.Compare(s.Mistakes[b], s.Mistakes[a]) })
	for i, cause := range causes {
		causes[i] = fmt.Sprintf("%s %d", oneLine(cause), s.Mistakes[cause])
	}
	if len(causes) > 0 {
		fmt.Fprintf(b, "mistakes   %s\n", strings.Join(causes, ", "))
	}
}
