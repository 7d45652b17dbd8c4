package training

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"focus/dataset"
	"focus/internal/batch/rundir"
	"focus/internal/batch/tally"
	"focus/internal/fault/notice"
	"focus/rollout"
)

// MaxGroups is the most groups of one batch or one call of [Session.Play].
const MaxGroups = 1 << 20

// Batch is what a trainer gets.
type Batch struct {
	// Step has the version of the weights, and metrics for a logger.
	rundir.Step
	// Lost says that the batch did not reach the trainer. The job's own tasks in it come again, once.
	Lost func()
	// TasksOnce says that the client resolves references to large values. Otherwise each row repeats them.
	TasksOnce bool
	groups    []groupBatch
	metadata  dataset.Metadata
	// format is the format version that a new run of the job has.
	format int
	// figures has a line of JSON for each group, if the batch comes from [Session.PlayAcrossUpdates].
	figures []byte
}

// maxTaskBytes limits the large values of a batch's tasks. They travel in the metadata of its schema, and Arrow's writer
// panics if that reaches 1 GiB.
const maxTaskBytes = 1000 << 20

// LargeColumnsHeader has the value "once" in a request that asks for [Batch].TasksOnce.
const LargeColumnsHeader = "Focus-Large-Columns"

// Stream returns the parts of an Arrow stream with one record batch for each group. Its metadata has
// the step under the key focus.step.
func (b *Batch) Stream() ([][]byte, error) {
	sent := b.Step
	// Only the run keeps the ids of trees.
	sent.Taken = nil
	sent.Dropped = nil
	sent.After = ""
	step, err := json.Marshal(sent)
	if err != nil {
		return nil, err
	}
	keys := map[string]string{"focus.step": string(step)}
	if b.figures != nil {
		keys["focus.figures"] = string(b.figures)
	}
	if !b.TasksOnce {
		return b.withRepeatedTasks(keys)
	}
	keys["focus.format"] = strconv.Itoa(b.format)
	var records []dataset.Encoded
	taskBytes := 0
	for i, g := range b.groups {
		records = append(records, g.rows)
		taskBytes += len(g.wholeTask)
		if taskBytes > maxTaskBytes {
			return nil, fmt.Errorf("the large columns of the batch's %d tasks take more than %d MiB: ask for at most %d groups at a time, and combine the batches with Batch.join", len(b.groups), maxTaskBytes>>20, max(1, i))
		}
		if g.wholeTask != nil {
			keys["focus.task."+strconv.Itoa(i)] = string(g.wholeTask)
		}
	}
	return dataset.Stream(b.metadata, keys, records)
}

// withRepeatedTasks returns the stream in which each row has its whole task.
func (b *Batch) withRepeatedTasks(keys map[string]string) ([][]byte, error) {
	empty, err := dataset.Stream(b.metadata, keys, nil)
	if err != nil {
		return nil, err
	}
	schema, end := empty[0], empty[1]
	info, err := infoBuffer(schema)
	if err != nil {
		return nil, err
	}
	parts := [][]byte{schema}
	for _, g := range b.groups {
		record, err := g.repeated(info)
		if err != nil {
			return nil, err
		}
		parts = append(parts, record...)
	}
	return append(parts, end), nil
}

// Batch waits for n groups of the job's tasks. After an error no group is lost.
func (s *Session) Batch(ctx context.Context, n int) (*Batch, error) {
	if n < 1 || n > MaxGroups {
		return nil, fmt.Errorf("groups: %d must be from 1 to %d", n, MaxGroups)
	}
	began := time.Now()
	if err := s.ensureWeights(ctx); err != nil {
		return nil, err
	}
	var from *schedule
	s.lastSize.Store(int64(n))
	s.change(func() {
		from = s.schedule
		from.shared.beginBatch("")
		from.awaited += n
		from.batchSize = n
	})
	var batch *Batch
	var refusal error
	unfilled := 0 // this call's part of s.unfilled
	leave := func() {
		from.awaited -= n
		s.unfilled -= unfilled
	}
	err := s.await(ctx, func() bool {
		batch, refusal = s.fill(from, n, began)
		if batch == nil && refusal == nil {
			s.unfilled += 1 - unfilled
			unfilled = 1
			s.tick()
			return false
		}
		leave()
		s.wake()
		return true
	})
	if err != nil {
		s.change(leave)
	}
	if err := cmp.Or(err, refusal); err != nil {
		return nil, err
	}
	if err := s.record(batch.Step); err != nil {
		batch.Lost()
		return nil, err
	}
	return batch, nil
}

// record appends a step to the files of the run.
func (s *Session) record(step rundir.Step) error {
	s.recording.Lock()
	defer s.recording.Unlock()
	if err := s.run.Claim.Check(); err != nil {
		return err
	}
	step.Bound = tally.Bound{} // its advice would fill the file
	step.TrainerStep = s.cfg.trainerStep(step.Version)
	if err := step.AppendTo(s.run.Dir, s.run.Plan.Config.Output.SizeLimit()); err != nil {
		return err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	// If a state was loaded since the batch was filled, the next state must not name this batch as its last.
	if len(step.Taken) > 0 && step.Life == s.life.Number {
		s.lastTree = step.Taken[0]
	}
	return nil
}

// fill returns a batch, or the reason why there will be none. It returns neither if the caller has to wait.
func (s *Session) fill(from *schedule, n int, began time.Time) (*Batch, error) {
	places, served := from.places(n, from.groups)
	switch {
	case from != s.schedule:
		return nil, errors.New("a state was loaded while the batch was being filled")
	case len(s.run.Schedule.WithoutTasks) > 0:
		return nil, fmt.Errorf("these sources have no tasks of their own: %s. Give each the key `tasks`, or pass your dataset to the trainer or to job.play",
			strings.Join(s.run.Schedule.WithoutTasks, ", "))
	case from.planned == 0:
		return nil, errors.New("the job has no tasks of its own: give it the key `tasks`, or pass your dataset to the trainer or to job.play")
	case len(places) < n:
		return nil, s.tooFew(len(places), n, from.order.Due(served))
	case !s.weights.usable():
		return nil, s.weights.waitError()
	}
	before := from.served
	groups := from.take(n)
	if groups == nil {
		// Only a batch that would have to wait gets the error. It is reported once, and then groups begin again.
		err := s.batchErr
		s.batchErr = nil
		return nil, err
	}
	for i, got := range from.count(groups) {
		if share := served[i] - before[i]; got < share {
			s.warnExhausted(from.order.Sources()[i].Name)
		}
	}
	for _, g := range groups {
		s.counted = max(s.counted, g.result.number)
	}
	b := s.batchOf(groups, began)
	from.memory.deliver(groups, b.Metrics)
	return b, nil
}

// warnExhausted says that a source has no task left.
func (s *Session) warnExhausted(source string) {
	s.run.Plan.Warnings.WarnEach(notice.MixShares, fmt.Sprintf("the source %s has no task left for its share of a batch, so the other sources take its places. To keep the shares, give each source a weight", source))
}

// warnOfCost warns before the trainer computes a costly batch. The job's own report can come a second later.
func (s *Session) warnOfCost(groups []*group) {
	var all tally.Tally
	for _, g := range groups {
		all.Add(&g.result.count)
	}
	if channel := s.run.Plan.Warnings; !channel.Has(notice.RowsRepeat, "") {
		channel.SoFar(notice.Warning{Code: notice.RowsRepeat, Text: all.RowTokens.Warning()})
	}
}

// tooFew returns the error for a batch of n groups of which only some can be filled. source is the source whose turn it
// is to fill the next place.
func (s *Session) tooFew(some, n, source int) error {
	text := fmt.Sprintf("%d of %d, for a batch of %d groups. ", some, s.run.Schedule.Planned, n)
	if some < s.schedule.undelivered() {
		text += fmt.Sprintf("The source %s has no task left for its share. ", s.schedule.order.Sources()[source].Name)
	}
	switch d := s.dropped; {
	case some+d.zeroSpread+d.failed >= n:
		text += fmt.Sprintf("Since the last batch, %d groups were dropped for equal rewards and %d failed. Look at them with focus view, or", d.zeroSpread, d.failed)
	case s.schedule.memory != nil:
		text += "With tasks.max_rest, epochs have fewer tasks: to train longer,"
	default:
		text += "To train longer,"
	}
	return fmt.Errorf("%w: %s raise tasks.epochs or tasks.count", ErrNoTasksLeft, text)
}

// batchOf makes a batch of finished groups, and begins to count dropped groups anew. The caller holds the lock.
func (s *Session) batchOf(groups []*group, began time.Time) *Batch {
	b := s.newBatch(groups)
	from := s.schedule
	// Lost is kept for longer than the rows, so it must not refer to the groups.
	var pending []pendingTask
	taken := treesOf(groups)
	visits := creditVisitsOf(groups)
	takeBackAdditions := groups[0].shared.of.deliver(groups)
	b.Lost = func() {
		s.change(func() {
			for _, tree := range taken {
				s.dropped.note(tree, "lost")
			}
			from.giveBack(pending)
			s.discardCreditVisits(visits)
			takeBackAdditions()
			from.delivered = max(0, from.delivered-len(pending))
			pending = nil // a second call must not requeue them again
		})
	}
	b.Step = rundir.Step{Life: s.life.Number, Updates: s.schedule.updates, Version: s.weights.Version, Metrics: s.batchMetrics(groups, s.schedule.updates, s.dropped)}
	s.addSeconds(&b.Step, groups, began)
	s.warnOfCost(groups)
	b.Dropped = s.dropped.reasons
	s.closeDrops(s.dropped)
	s.totals.addStep(groups, b.Updates, b.Bound)
	s.totals.Waited += b.Metrics["wait_s"]
	for _, g := range groups {
		if g.call == nil { // the trainer sends its own rows again itself
			pending = append(pending, g.pendingTask)
		}
	}
	b.Taken, b.After = taken, s.restoredTree
	return b
}

// newBatch returns a batch with the rows of finished groups, and without a step.
func (s *Session) newBatch(groups []*group) *Batch {
	s.handedOut.add(groups, int64(s.run.Plan.Config.Output.SizeLimit()))
	b := &Batch{Lost: func() {}, metadata: s.run.Metadata, format: s.run.Plan.Config.Output.LargeColumns.Format()}
	for _, g := range groups {
		b.groups = append(b.groups, g.result.rows)
	}
	return b
}

func treesOf(groups []*group) (trees []rollout.TreeID) {
	for _, g := range groups {
		if g.result.tree != "" {
			trees = append(trees, g.result.tree)
		}
	}
	return trees
}
