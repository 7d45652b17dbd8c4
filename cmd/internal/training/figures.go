package training

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
	"time"

	"focus/cmd/internal/engine/tally"
	"focus/cmd/internal/job/rundir"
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
	// Version is that of the weights when the group began.
	Version    int         `json:"version"`
	Count      tally.Tally `json:"count"`
	Lengths    []int       `json:"lengths"`
	Truncated  int         `json:"truncated,omitempty"`
	ZeroSpread bool        `json:"zero_spread,omitempty"`
	// HandOver is the seconds from the last reward of the group to its delivery.
	HandOver float64 `json:"hand_over"`
	// Failed is added by a trainer that could not train the group.
	Failed bool `json:"failed,omitempty"`
}

// PlayGroup plays one row as [Session.PlayAcrossUpdates] does, but records no step. The batch has the figures of the
// group, which the trainer passes to [Session.RecordStep] when it trains or drops the group.
func (s *Session) PlayGroup(ctx context.Context, source string, rows []json.RawMessage, number uint) (*Batch, error) {
	if len(rows) != 1 {
		return nil, fmt.Errorf("rows: there are %d, and must be 1", len(rows))
	}
	began := time.Now()
	groups, err := s.groupsAcrossUpdates(ctx, source, rows, number)
	if err != nil {
		return nil, err
	}
	f, err := figuresOf(groups[0])
	if err != nil {
		return nil, err
	}
	b := s.newBatch(groups)
	b.figures, err = json.Marshal(f)
	if err != nil {
		return nil, err
	}
	s.mu.Lock()
	b.Step = rundir.Step{Life: s.life.Number, Updates: s.schedule.updates, Version: s.weights.Version}
	s.mu.Unlock()
	b.Metrics = metricsOf(groups, b.Updates, dropCounts{})
	b.Metrics[rundir.HandOver] = f.HandOver
	b.Metrics["wait_s"] = time.Since(began).Seconds()
	return b, nil
}

func figuresOf(g *group) (figures, error) {
	version, err := strconv.Atoi(string(g.version))
	if err != nil {
		return figures{}, fmt.Errorf("the group began with the version %q, so its staleness is not known: name the weights with the number of the trainer's steps", g.version)
	}
	r := g.result
	f := figures{
		Format: figuresFormat, Source: r.source, Tree: r.tree, Version: version, Count: r.count,
		Lengths: r.lengths, Truncated: r.truncated, ZeroSpread: r.zeroSpread, HandOver: time.Since(r.scored).Seconds(),
	}
	f.Count.Sources = nil // it has the same counts again
	return f, nil
}

// groupsOfFigures returns groups without rows. Each is admitted at its version, because the count of updates begins
// anew in each run. field names the texts in errors.
func groupsOfFigures(field string, texts []string) (groups []*group, err error) {
	for i, text := range texts {
		var f figures
		err := json.Unmarshal([]byte(text), &f)
		if f.Format > figuresFormat {
			return nil, fmt.Errorf("%s: the figures of group %d have format %d, and this focus reads %d: use the release that has generated the group", field, i, f.Format, figuresFormat)
		}
		if err != nil || f.Format < 1 {
			return nil, fmt.Errorf("%s: group %d has %.40q, which are no figures: pass the text that came with the group", field, i, text)
		}
		r := &result{source: f.Source, tree: f.Tree, count: f.Count, lengths: f.Lengths, truncated: f.Truncated, zeroSpread: f.ZeroSpread, handOver: f.HandOver}
		r.failedInTrainer = f.Failed
		groups = append(groups, &group{admittedAt: f.Version, result: r})
	}
	return groups, nil
}

// Trained is a step of an asynchronous trainer.
type Trained struct {
	// Trained has the figures of the groups in its batch, and Dropped those of the groups that it has dropped as stale
	// since the last step. They may come from another process.
	Trained []string `json:"trained"`
	Dropped []string `json:"dropped"`
	// Filtered has the figures of the groups that its filter of equal rewards has dropped since the last step.
	Filtered []string `json:"filtered,omitempty"`
	// Version is the number of steps that the trainer had finished before this one.
	Version int `json:"version"`
}

// RecordStep appends one step to the files of the run, and returns its metrics. In a mixture they also have
// SOURCE/NAME for each metric that a call of [Session.Play] with the groups of that source has. It works during a pause.
func (s *Session) RecordStep(ctx context.Context, t Trained) (map[string]float64, error) {
	trained, err := groupsOfFigures("trained", t.Trained)
	if err != nil {
		return nil, err
	}
	dropped, err := groupsOfFigures("dropped", t.Dropped)
	if err != nil {
		return nil, err
	}
	filtered, err := groupsOfFigures("filtered", t.Filtered)
	if err != nil {
		return nil, err
	}
	if err := s.Ready(ctx); err != nil {
		return nil, err
	}
	var step rundir.Step
	logged := metrics{}
	s.change(func() {
		step = s.trainedStep(trained, withDropped(s.dropped, trained, dropped, filtered), t.Version)
		logged.addAll("", step.Metrics)
		for _, source := range sourcesOf(slices.Concat(trained, dropped, filtered)) {
			drops := withDropped(dropCounts{}, ofSource(trained, source), ofSource(dropped, source), ofSource(filtered, source))
			logged.addAll(source+"/", s.trainedMetrics(ofSource(trained, source), drops, t.Version))
		}
		s.warnOfCost(trained)
		s.lengthBias.add(trained, dropped)
		s.run.Plan.Warnings.SoFar(notice.Warning{Code: notice.DropsFavourShort, Text: s.lengthBias.warning()})
	})
	return logged, s.record(step)
}

// trainedStep returns the line of a step, and begins to count for the next one. The caller holds the lock.
func (s *Session) trainedStep(trained []*group, drops dropCounts, version int) rundir.Step {
	s.closeDrops(drops)
	step := rundir.Step{
		Life: s.life.Number, Updates: s.schedule.updates, Version: rollout.PolicyVersion(strconv.Itoa(version)),
		Metrics: s.trainedMetrics(trained, drops, version),
		Taken:   treesOf(trained), Dropped: drops.reasons, After: s.restoredTree,
	}
	step.Bound = cmp.Or(s.takeTrainerTime().Bound(), s.takeBound(accountOf(trained)))
	metrics(step.Metrics).bound(step.Bound)
	s.totals.addStep(trained, version, step.Bound)
	return step
}

// trainedMetrics returns the metrics of groups that have ended at different times. The caller holds the lock.
func (s *Session) trainedMetrics(trained []*group, d dropCounts, version int) metrics {
	m := s.batchMetrics(trained, version, d)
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
