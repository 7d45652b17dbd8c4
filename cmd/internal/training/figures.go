package training

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"

	"focus/internal/batch/rundir"
	"focus/internal/batch/tally"
	"focus/internal/fault/notice"
	"focus/rollout"
)

const figuresFormat = 1

// figures has all that the metrics of a step need to know about a group. An asynchronous trainer keeps its JSON beside
// the group, also in checkpoints, so a later process and a later release must be able to read it.
type figures struct {
	Format int            `json:"format"`
	Source string         `json:"source,omitempty"`
	Tree   rollout.TreeID `json:"tree,omitempty"`
	// Version is that of the weights when the group began, if their name is a number. Updates counts the weight
	// updates before that. Figures of releases before 0.9.0 lack it.
	Version    *int        `json:"version,omitempty"`
	Updates    *int        `json:"updates,omitempty"`
	Count      tally.Tally `json:"count"`
	Lengths    []int       `json:"lengths"`
	Truncated  int         `json:"truncated,omitempty"`
	ZeroSpread bool        `json:"zero_spread,omitempty"`
	// HandOver is the seconds from the last reward of the group to its delivery.
	HandOver float64 `json:"hand_over"`
	// Failed is added by a trainer that could not train the group.
	Failed bool `json:"failed,omitempty"`
}

// figuresText returns a line with the figures of each group.
func figuresText(groups []*group) ([]byte, error) {
	lines := make([][]byte, len(groups))
	for i, g := range groups {
		line, err := json.Marshal(figuresOf(g))
		if err != nil {
			return nil, err
		}
		lines[i] = line
	}
	return bytes.Join(lines, []byte("\n")), nil
}

func figuresOf(g *group) figures {
	r := g.result
	f := figures{
		Format: figuresFormat, Source: r.source, Tree: r.tree, Updates: new(g.admittedAt), Count: r.count,
		Lengths: r.lengths, Truncated: r.truncated, ZeroSpread: r.zeroSpread, HandOver: time.Since(r.scored).Seconds(),
	}
	if version, err := strconv.Atoi(string(g.version)); err == nil {
		f.Version = &version
	}
	f.Count.Sources = nil // it has the same counts again
	return f
}

// groupsOf returns groups without rows. field names the texts in errors.
func (t Trained) groupsOf(field string, texts []string) (groups []*group, err error) {
	for i, text := range texts {
		var f figures
		err := json.Unmarshal([]byte(text), &f)
		if f.Format > figuresFormat {
			return nil, fmt.Errorf("%s: the figures of group %d have format %d, and this focus reads %d: use the release that has generated the group", field, i, f.Format, figuresFormat)
		}
		if err != nil || f.Format < 1 {
			return nil, fmt.Errorf("%s: group %d has %.40q, which are no figures: pass the text that came with the group", field, i, text)
		}
		began, err := t.beginOf(f)
		if err != nil {
			return nil, fmt.Errorf("%s: the staleness of group %d is not known: %w", field, i, err)
		}
		r := &result{source: f.Source, tree: f.Tree, count: f.Count, lengths: f.Lengths, truncated: f.Truncated, zeroSpread: f.ZeroSpread, handOver: f.HandOver}
		r.failedInTrainer = f.Failed
		groups = append(groups, &group{admittedAt: began, result: r})
	}
	return groups, nil
}

// beginOf returns when a group began: in the trainer's steps if t has a version, and else in weight updates.
func (t Trained) beginOf(f figures) (int, error) {
	switch {
	case t.Version != nil && f.Version != nil:
		return *f.Version, nil
	case t.Version != nil:
		return 0, errors.New("it began with weights whose name is no number: name them with the number of the trainer's steps, or pass no version")
	case f.Updates != nil:
		return *f.Updates, nil
	}
	return 0, errors.New("an earlier release has generated it: pass the number of the trainer's steps as the version")
}

// Trained is a step of an asynchronous trainer.
type Trained struct {
	// Trained has the figures of the groups in its batch, and Dropped those of the groups that it has dropped as stale
	// since the last step. They may come from another process.
	Trained []string `json:"trained"`
	Dropped []string `json:"dropped"`
	// Filtered has the figures of the groups that its filter of equal rewards has dropped since the last step.
	Filtered []string `json:"filtered,omitempty"`
	// Version is the number of steps that the trainer had finished before this one. Without it, the step has the
	// present weights, and staleness counts the job's own updates. That count begins anew in a job without a state.
	Version *int `json:"version,omitempty"`
}

// RecordStep appends one step to the files of the run, and returns its metrics. In a mixture they also have
// SOURCE/NAME for each metric that a call of [Session.Play] with the groups of that source has. It works during a pause.
func (s *Session) RecordStep(ctx context.Context, t Trained) (map[string]float64, error) {
	trained, err := t.groupsOf("trained", t.Trained)
	if err != nil {
		return nil, err
	}
	dropped, err := t.groupsOf("dropped", t.Dropped)
	if err != nil {
		return nil, err
	}
	filtered, err := t.groupsOf("filtered", t.Filtered)
	if err != nil {
		return nil, err
	}
	if err := s.Ready(ctx); err != nil {
		return nil, err
	}
	var step rundir.Step
	logged := metrics{}
	s.change(func() {
		version, now := s.weights.Version, s.schedule.updates
		if t.Version != nil {
			version, now = rollout.PolicyVersion(strconv.Itoa(*t.Version)), *t.Version
		}
		for _, g := range trained {
			g.admittedAt = min(g.admittedAt, now) // the trainer may have kept the group across a rollback
		}
		step = s.trainedStep(trained, withDropped(s.dropped, trained, dropped, filtered), now)
		step.Version = version
		logged.addAll("", step.Metrics)
		for _, source := range sourcesOf(slices.Concat(trained, dropped, filtered)) {
			drops := withDropped(dropCounts{}, ofSource(trained, source), ofSource(dropped, source), ofSource(filtered, source))
			logged.addAll(source+"/", s.trainedMetrics(ofSource(trained, source), drops, now))
		}
		s.warnOfCost(trained)
		s.lengthBias.add(trained, dropped)
		s.run.Plan.Warnings.SoFar(notice.Warning{Code: notice.DropsFavourShort, Text: s.lengthBias.warning()})
	})
	return logged, s.record(step)
}

// trainedStep returns the line of a step without its version, and begins to count for the next one. now is the end of
// the groups' staleness. The caller holds the lock.
func (s *Session) trainedStep(trained []*group, drops dropCounts, now int) rundir.Step {
	s.closeDrops(drops)
	step := rundir.Step{
		Life: s.life.Number, Updates: s.schedule.updates,
		Metrics: s.trainedMetrics(trained, drops, now),
		Taken:   treesOf(trained), Dropped: drops.reasons, After: s.restoredTree,
	}
	step.Bound = cmp.Or(s.takeTrainerTime().Bound(), s.takeBound(accountOf(trained)))
	metrics(step.Metrics).bound(step.Bound)
	s.totals.addStep(trained, now, step.Bound)
	return step
}

// trainedMetrics returns the metrics of groups that have ended at different times. The caller holds the lock.
func (s *Session) trainedMetrics(trained []*group, d dropCounts, now int) metrics {
	m := s.batchMetrics(trained, now, d)
	m.seconds(accountOf(trained))
	handOver := 0.0
	for _, g := range trained {
		handOver += g.result.handOver
	}
	m.mean(rundir.HandOver, handOver, len(trained))
	m.staleShare("")
	for _, source := range s.schedule.order.Sources() {
		if source.Name != "" {
			m.staleShare("sources/" + source.Name + "/")
		}
	}
	return m
}

// staleShare adds the share of the groups that were dropped as stale, and how many times as long their rollouts were.
func (m metrics) staleShare(prefix string) {
	stale := m[prefix+"dropped/stale"]
	m.mean(prefix+"dropped/stale_share", stale, int(stale+m[prefix+"groups"]))
	length, known := m[prefix+"dropped/stale_length/mean"]
	if trained := m[prefix+"length/mean"]; known && trained > 0 {
		m[prefix+"dropped/stale_length_ratio"] = length / trained
	}
}

// withDropped adds the groups that the trainer has dropped. It lists the failed ones among the trained, whose counts
// therefore have their rollouts.
func withDropped(d dropCounts, trained, stale, filtered []*group) dropCounts {
	for _, g := range trained {
		if g.result.failedInTrainer {
			d.addFailed(g.result.source)
		}
	}
	for _, g := range stale {
		d.addStale(g.result)
	}
	for _, g := range filtered {
		d.addFiltered(g.result)
	}
	return d
}

// sourcesOf returns the sources of the groups, or none if the job has no mixture.
func sourcesOf(groups []*group) (names []string) {
	for _, g := range groups {
		if name := g.result.source; name != "" && !slices.Contains(names, name) {
			names = append(names, name)
		}
	}
	return names
}

func ofSource(groups []*group, source string) []*group {
	return slices.DeleteFunc(slices.Clone(groups), func(g *group) bool { return g.result.source != source })
}
