package training

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"focus/internal/batch/engine"
	"focus/internal/batch/rundir"
	"focus/rollout"
)

// maxTries is how often an outage may cost the group of one task until the trainer hears of it.
const maxTries = 3

// newDraw returns a draw that no task of the group's source has had, also before a rollback: a reply of other
// weights must not be taken for its own.
func (s *Session) newDraw(g *group) int {
	if g.call != nil && g.call.acrossUpdates {
		return s.drawAcrossUpdates(g.task)
	}
	s.draws++
	number := s.draws
	source := g.task.Source
	if g.call == nil {
		source = s.run.Sources[g.Source].Plan.Source
	} else {
		// A trainer sends the rows of its sources at the same time. If they shared one counter, the order of their
		// arrival would decide their seeds.
		number = s.lastDraws[source] + 1
	}
	s.lastDraws[source] = number
	return s.life.Number*rundir.DrawsPerLife + rundir.Epochs + number
}

// Next implements [engine.Feed]. The trainer's own tasks come first, because it waits for all of them.
func (s *Session) Next(ctx context.Context) (rollout.Task, error) {
	for {
		var g *group
		draw := 0
		if err := s.await(ctx, func() bool {
			g, draw = s.admit()
			return g != nil
		}); err != nil {
			return rollout.Task{}, err
		}
		task := g.task
		playable := true
		var err error
		if g.call == nil {
			task, playable, err = s.run.Task(ctx, g.Pick)
		}
		if err == nil && playable {
			err = s.awaitCreditState(ctx, g, &task)
		}
		if err != nil {
			return task, err
		}
		task.Draw = draw
		s.change(func() {
			if playable {
				g.start = s.schedule.starts.Begin(&task, s.run.Sources.Of(task).Plan.Config.Tasks.Start)
				s.playing[task.Key()] = g
			} else {
				s.schedule.remove(g)
			}
		})
		if playable {
			return task, nil
		}
	}
}

// admit returns the next group with its draw, or nil.
func (s *Session) admit() (g *group, draw int) {
	for len(s.trainerQueue) > 0 {
		g = s.trainerQueue[0]
		s.trainerQueue[0] = nil // the array must not keep the rows of the group alive
		s.trainerQueue = s.trainerQueue[1:]
		if g.call.ctx.Err() == nil { // otherwise nobody waits for it
			g.admittedAt = s.schedule.updates
			g.version = s.weights.Version
			return g, s.newDraw(g)
		}
	}
	// A group that began during an update would not know which weights it is to be counted from. After an
	// error, nothing begins until a call of Batch has reported it.
	if !s.weights.usable() || s.batchErr != nil {
		return nil, 0
	}
	left := s.schedule.undelivered()
	g, first := s.schedule.admit()
	if s.schedule.undelivered() < left {
		s.wake() // tasks rest, so a batch that waits may have too few now
	}
	if g == nil {
		return nil, 0
	}
	// The seeds of a group come from its draw. With the epoch as the draw, a training that was never
	// restarted or rolled back has the seeds of focus run. A task that is played again needs new ones.
	if first && s.life.Number == 0 {
		return g, g.Epoch
	}
	return g, s.newDraw(g)
}

// Took implements [job.Driver].
func (s *Session) Took(finished engine.Group) error {
	r, err := resultOf(finished, s.run.Sources.OutcomeOf(finished))
	if err != nil {
		return err
	}
	if s.run.Plan.Config.Output.MaxMiB > 0 {
		r.held = holdPictures(s.run.Pictures(), finished.Rows.Samples)
	}
	s.change(func() {
		g := s.playing[finished.Task.Key()]
		delete(s.playing, finished.Task.Key())
		s.took++
		r.number = s.took
		g.result = r
		g.credit.end(r.outcome.CreditState)
		switch {
		case g.call != nil:
			// The trainer gets a group for each of its own rows, also one that teaches nothing.
			s.counted = r.number
			g.call.finished()
		case g.rolledBack:
			// Its tokens may come from weights that the trainer has given up.
			s.dropped.note(r.tree, rundir.RolledBack)
		case !slices.Contains(s.schedule.groups, g):
			// An update has taken it out of the schedule while it played, and has requeued its task.
			s.dropped.addExpired(r)
		case r.dropReason != "":
			// No row has an advantage, for example because the filter drops groups with equal rewards. The task
			// is not requeued, since it would likely end the same way. Its place goes to the next task of its source.
			s.counted = r.number
			s.schedule.remove(g)
			s.schedule.memory.note(g)
			s.schedule.shared.drop(g)
			s.batchErr = cmp.Or(s.batchErr, s.dropped.addUntrainable(r, s.schedule.batchSize))
		default:
			// The group stays in the schedule, where a batch finds it.
			s.dropped.inARow = 0
		}
	})
	return nil
}

// Done implements [engine.Feed]. A task that is handed back comes again.
func (s *Session) Done(key rollout.TaskID, err error) {
	if err == nil {
		return
	}
	s.run.Forget(key)
	s.change(func() {
		g := s.playing[key]
		if g == nil {
			return // the run broke after Took
		}
		delete(s.playing, key)
		g.credit.discard()
		s.dropped.outage++
		g.tries++
		// The task is played again in any case. Only every third loss is reported to the trainer.
		if g.tries%maxTries != 0 {
			err = nil
		} else {
			err = fmt.Errorf("a task was run %d times: %w", g.tries, err)
		}
		switch {
		case g.call != nil && err != nil:
			g.call.end(err)
		case g.call != nil:
			s.trainerQueue = append(s.trainerQueue, g)
		case slices.Contains(s.schedule.groups, g): // otherwise it is stale and requeued already, or was rolled back
			s.schedule.remove(g)
			s.schedule.requeued = append(s.schedule.requeued, g.pendingTask)
			s.batchErr = cmp.Or(s.batchErr, err)
		}
	})
}
