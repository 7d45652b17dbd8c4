package cli

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os/signal"
	"slices"
	"sync"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"focus/dataset"
	"focus/internal/batch/rundir"
	"focus/internal/text/figures"
)

func tailCommand() *cobra.Command {
	var asJSON bool
	c := &cobra.Command{
		Use:   "tail RUN",
		Short: "Print the groups of a run as they finish",
		Long: `Tail prints one line for each group in the files of a run: its task, its rollouts, their rewards
and the sampled tokens. It waits for new groups until the run is complete or its process ends.

A finished group is in the files after 10 seconds or 5 % of the time of the run, whichever is
longer.`,
		Example: "  focus tail runs/quickstart",
		Args:    exactly(1, "one run folder"),
		RunE: func(c *cobra.Command, args []string) error {
			ctx, release := signal.NotifyContext(c.Context(), syscall.SIGINT, syscall.SIGTERM)
			defer release()
			print := printGroup
			if asJSON {
				print = func(w io.Writer, g *dataset.GroupLine, _ float64) error { return json.NewEncoder(w).Encode(g) }
			}
			// It is called for the first group, because a run that is just starting has no run.json.
			solvedAbove := sync.OnceValue(func() float64 { return solvedAboveOf(args[0]) })
			state, err := follow(ctx, args[0], func(g *dataset.GroupLine) error { return print(c.OutOrStdout(), g, solvedAbove()) })
			if err == nil && state != dataset.StateComplete {
				fmt.Fprintln(c.ErrOrStderr(), "the run is not complete, and no process writes it:", adviceToContinue(args[0]))
			}
			return err
		},
	}
	c.Flags().BoolVar(&asJSON, "json", false, "print each group as one line of JSON")
	return c
}

// shardsUpTo counts the deleted shards, and those of the pairs up to a number. The count of the last look would not do,
// because a shard that was deleted by hand can be a newer one.
func shardsUpTo(m dataset.Manifest, pair int) int {
	n := m.Deleted
	for _, p := range m.Pairs() {
		for _, s := range []*dataset.Shard{p.Samples, p.Nodes} {
			if s != nil && p.Number <= pair {
				n++
			}
		}
	}
	return n
}

// follow shows the groups of a run until it is complete or no process writes it. It returns the last
// state of the run.
func follow(ctx context.Context, dir string, show func(*dataset.GroupLine) error) (dataset.State, error) {
	tick := time.NewTicker(time.Second)
	defer tick.Stop()
	for seen, lastPair := 0, -1; ; {
		// This must come before the manifest is read: if the process has ended, its manifest is the
		// last one.
		running := rundir.Running(dir)
		run, err := dataset.Read(dir)
		switch {
		case err == nil:
			if seen > run.Manifest.Deleted+len(run.Manifest.Shards) {
				return "", &exit{ExitBroke, fmt.Errorf("%s now has another run: start focus tail again", dir)}
			}
			for g, err := range run.Groups(shardsUpTo(run.Manifest, lastPair)) {
				if err == nil {
					err = show(g)
				}
				if err != nil {
					return "", &exit{ExitBroke, err}
				}
			}
			seen = run.Manifest.Deleted + len(run.Manifest.Shards)
			if pairs := run.Manifest.Pairs(); len(pairs) > 0 {
				lastPair = pairs[len(pairs)-1].Number
			}
			if !running || run.Manifest.State == dataset.StateComplete {
				return run.Manifest.State, nil
			}
		case !running || !errors.Is(err, dataset.ErrNoRun):
			return "", refused(err)
		}
		select {
		case <-tick.C:
		case <-ctx.Done():
			return "", &exit{ExitInterrupt, nil}
		}
	}
}

// solvedAboveOf returns the threshold of success of a run. Without run.json it is the default.
func solvedAboveOf(dir string) float64 {
	about, _ := rundir.Read(dir)
	var keys struct{ Search json.RawMessage }
	_ = json.Unmarshal(about.Config, &keys)
	return dataset.Metadata{StrategyParams: keys.Search}.SolvedAbove()
}

func printGroup(w io.Writer, g *dataset.GroupLine, solvedAbove float64) error {
	task := shown(string(g.Task))
	if g.Task == "" {
		task = "tree " + string(g.Tree)
	}
	if g.Source != "" {
		task = shown(g.Source) + "/" + task
	}
	if g.Draw > 0 {
		task += fmt.Sprintf(" (draw %d)", g.Draw)
	}
	scored, successes, sum := 0, 0.0, 0.0
	for i, r := range g.Rewards {
		if r == nil || slices.Contains(g.Apart, i) {
			continue
		}
		share, hasLot := g.Lots[i]
		if !hasLot {
			share = dataset.LotShare{Reward: *r, Weight: 1}
		}
		scored, sum = scored+1, sum+share.Reward
		if *r > solvedAbove {
			successes += share.Weight
		}
	}
	reward := "no reward"
	if scored > 0 {
		reward = fmt.Sprintf("reward mean %s, above %g in %d", figures.Mean(sum/float64(scored)), solvedAbove, figures.Successes(0, successes, scored))
	}
	if n := len(g.Rewards) - scored - g.Failed; n > 0 && scored+len(g.Apart) > 0 {
		reward += fmt.Sprintf(", %d left out", n)
	}
	if g.Truncated > 0 {
		reward += fmt.Sprintf(", %d truncated", g.Truncated)
	}
	if g.Failed > 0 {
		reward += fmt.Sprintf(", %d failed", g.Failed)
	}
	_, err := fmt.Fprintf(w, "%s: %s, %s, %s\n", task, counted(len(g.Rewards), "rollout"), reward, counted(g.SampledTokens, "token"))
	return err
}
