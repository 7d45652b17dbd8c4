// Readme is the Go program of the README: segments, a fold, a tree and Arrow files.
package main

import (
	"context"
	"fmt"
	"log"

	"focus/agent"
	"focus/agent/batch"
	contexts "focus/context"
	"focus/dataset"
	"focus/env/notes"
	"focus/policy/tinylm"
	"focus/search"
)

func main() {
	model := must(tinylm.NewPolicy(tinylm.PolicyConfig{})) // the embedded model
	lookup := must(notes.New(notes.Config{MinHops: 2}))    // questions such as Ada.boss.pet
	segments := contexts.Segments{Tokens: 8}               // a tree can fork after every 8 tokens of a reply
	fold := must(contexts.NewSummarize(contexts.SummarizeConfig{Trigger: contexts.Turns{Every: 2}, MaxFolds: 1}))

	job := batch.Job{
		Agent:  agent.Config{Policy: model, Env: lookup, Context: must(contexts.Combine(segments, fold))},
		Search: search.Pairs{Roots: 4, Steps: 4}, // 4 rollouts, and each forks after 4 segments
		Count:  1,
	}
	report := must(job.Run(context.Background(), "runs/go")) // writes the Arrow files
	fmt.Println(report.Rollouts, "rollouts, sequences:", report.Kinds)

	var folds []*dataset.Sample
	for s, err := range must(dataset.Read("runs/go")).Samples() {
		if must(s, err).Kind == dataset.KindFold {
			folds = append(folds, s)
		}
	}
	for _, s := range folds[:2] { // the two branches of the first fork
		fmt.Printf("notes: %d ids, reward %g, advantage %+.2f\n", s.Len(), *s.Reward, s.Advantages[s.Len()-1])
	}
}

func must[T any](v T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return v
}
