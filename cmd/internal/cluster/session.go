package cluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"focus/cmd/internal/job"
	"focus/internal/batch/engine"
	"focus/internal/batch/rundir"
	"focus/internal/batch/tally"
	"focus/internal/fault/blame"
	"focus/internal/fault/notice"
	"focus/internal/fault/secret"
	pysandbox "focus/internal/sandbox/served"
	"focus/internal/turn/picture"
	"focus/policy"
	"focus/rollout"
)

// errOver ends a session, after which the worker joins anew.
var errOver = errors.New("the session is over")

// session is the work of a worker for one process of an owner, from joining to leaving.
type session struct {
	*worker
	welcome  welcome
	id, dir  string
	pictures *picture.Store
	end      context.CancelCauseFunc
	// waited is how long an outage has kept the worker from opening the job before this session.
	waited time.Duration
	// metOutage says that an outage has kept it from that in this session too.
	metOutage bool
	// repliesUnreliable says that its log of replies cannot be trusted.
	repliesUnreliable atomic.Bool
	// workers is [share].Workers.
	workers atomic.Int64
	// warnings are the warnings of the session's job. The coordinator has got the first confirmedWarnings of them.
	warnings          notice.Channel
	confirmedWarnings int

	monitor
	// job is nil until it is open. state, epoch, moments and notices are what the next [status] reports.
	job     *workerJob
	state   string
	epoch   int
	moments []moment
	notices []string
	// orders are the newest. unread says that [follower.followAll] has not seen them.
	orders orders
	unread bool
}

// run opens the job and plays it. It returns nil if the worker should join anew.
func (s *session) run(parent context.Context) error {
	var ctx context.Context
	ctx, s.end = context.WithCancelCause(parent)
	s.id = s.welcome.Member
	s.dir = s.folderOf(s.welcome.Run)
	s.pictures = picture.NewStore(s.dir)
	s.orders = s.welcome.Orders
	var reporter sync.WaitGroup
	reporter.Go(func() { s.reportAll(ctx) })
	j, err := s.open(ctx)
	if err != nil {
		s.end(s.afterFailedOpen(err))
	} else {
		s.end(cmp.Or(s.play(ctx, j), errOver))
	}
	reporter.Wait()
	err = context.Cause(ctx)
	if errors.Is(err, errOver) || parent.Err() != nil {
		err = nil
	}
	s.leave(parent, err)
	// The coordinator stops the job. The worker stays, so that it is there when the job is resumed with on_error.
	if errors.As(err, new(*engine.BrokenError)) {
		s.notify("worker %s has %v", s.Name, err)
		err = nil
	}
	if j != nil {
		err = errors.Join(err, j.Close())
	}
	// The next session would replay these replies, although they may have the wrong version.
	if s.repliesUnreliable.Load() {
		err = errors.Join(err, os.RemoveAll(filepath.Join(s.dir, rundir.RepliesName)))
	}
	return err
}

// open gets the owner's files and opens the job.
func (s *session) open(ctx context.Context) (*workerJob, error) {
	at := workerSetup{
		Dir: s.dir, Home: s.home, Mirror: s.mirrorDir(), URLs: s.urlsFile(), Set: s.Set, Policy: s.policy, Notice: s.jobNotice(), Warnings: &s.warnings,
	}
	if t := s.welcome.Orders.Trained; t != nil {
		at.Adapter = t.Lineage.Training.Adapter
	}
	err := errors.Join(os.Chdir(s.workDir()), s.clear(s.dir), os.MkdirAll(s.dir, 0o700), s.pictures.Track(0), s.writeURLs(s.welcome.Orders.URLs), s.fetch(ctx, at.Mirror, s.welcome.Files))
	if err != nil {
		return nil, err
	}
	for _, t := range s.welcome.FirstTasks() {
		if err := s.attachPictures(ctx, t); err != nil {
			return nil, err
		}
	}
	if len(s.welcome.Model) > 0 {
		at.Model = filepath.Join(s.dir, "model")
		if err := s.fetch(ctx, at.Model, s.welcome.Model); err != nil {
			return nil, err
		}
	}
	at.Teachers = map[string]string{}
	for key, files := range s.welcome.TeacherFiles {
		if len(files) == 0 {
			continue
		}
		at.Teachers[key] = filepath.Join(s.dir, "teacher-"+notInName.ReplaceAllString(strings.ToUpper(key), ""))
		if err := s.fetch(ctx, at.Teachers[key], files); err != nil {
			return nil, err
		}
	}
	// In the copy of the owner's working directory, the relative paths of the job lead to the same files.
	if len(s.welcome.Files) > 0 {
		dir := filepath.Join(at.Mirror, filepath.Join("/", s.welcome.WorkDir))
		if err := errors.Join(os.MkdirAll(dir, 0o700), os.Chdir(dir)); err != nil {
			return nil, err
		}
	}
	return s.welcome.open(ctx, s.Registry, at, s.welcome.Before)
}

// workDir returns the working directory for a job without files.
func (s *session) workDir() string {
	if s.policy != nil {
		return "." // the main job uses it
	}
	return s.home
}

func (s *session) mirrorDir() string { return cmp.Or(s.mirror, filepath.Join(s.dir, "files")) }

func (s *session) fetch(ctx context.Context, dir string, files []file) error {
	return fetch(dir, files, func(at filePart) (part []byte, err error) {
		err = s.retry(ctx, func() error {
			p, err := callFile.Ask(ctx, s.queue, at)
			if err != nil {
				return err
			}
			return s.unpack(ctx, p, &part)
		})
		return part, err
	})
}

// play runs the engine until the session ends or the engine gives up.
func (s *session) play(ctx context.Context, j *workerJob) error {
	c := j.Engine.Config
	c.Worker = true
	c.Log.UsePictures(s.pictures) // only one store can know which files are in use
	c.Demand = s.demand
	j.Engine.Adviser.Sample = func(m tally.Moment, d time.Duration) {
		s.change(func() { s.moments = append(s.moments, moment{m, d}) })
	}
	if s.policy == nil {
		c.Policy = job.Pausable(c.Policy)
	}
	f := &follower{session: s, policy: c.Policy, beside: map[string]context.CancelFunc{}}
	if err := f.begin(ctx); err != nil {
		return err
	}
	if err := s.serveChecks(ctx, j, f.helpers.Go); err != nil {
		return err
	}
	s.change(func() { s.job = j })
	s.useShare(share{}) // until the owner knows that it is up
	s.change(func() { s.state = stateUp })
	s.news.ring()
	if s.policy == nil {
		atOnce := fmt.Sprintf("up to %d rollouts at once", c.Concurrency)
		if c.Growth != nil {
			atOnce += ", and more while the servers keep up"
		}
		s.notify("worker %s runs %s, %s", s.Name, j.Plan.Config.Name, atOnce)
	}
	// Tasks and their replies go back for a moment after the end.
	sending, cancel := context.WithCancel(context.WithoutCancel(ctx))
	defer cancel()
	t := newTasks(ctx, sending, s, j)
	c.NeverScored = func(rollout.Task) bool { return t.failedBefore } // the engine asks before it takes the next task
	c.Memory = t.memoryOf
	f.helpers.Go(func() { s.end(f.followAll(ctx)) })
	f.helpers.Go(func() { t.extendAll(sending) })
	f.helpers.Go(func() { s.end(t.tidyAll(ctx)) })
	f.helpers.Go(func() {
		select {
		case <-c.Log.Failed():
			s.end(c.Log.Err())
		case <-ctx.Done():
		}
		time.AfterFunc(shutdownTimeout, cancel)
	})
	err := engine.Run(j.Plan.Hiding(ctx), c, t, t)
	// Python code shows only in a rollout that it needs a sandbox. The owner then waits for a better worker.
	if pysandbox.Unavailable(err) {
		err = UnfitError{err}
	}
	s.end(cmp.Or(err, errOver))
	t.returning.Wait()
	cancel()
	f.helpers.Wait()
	return err
}

// leave tells the owner that the worker has no task any more, and why.
func (s *session) leave(ctx context.Context, why error) {
	last := s.status(ctx)
	s.Replies.Asked += last.Progress.Replies.Asked
	s.Replies.Replayed += last.Progress.Replies.Replayed
	last.State = stateLeft
	last.Broken, _ = errors.AsType[*engine.BrokenError](why)
	if why != nil && last.Broken == nil {
		last.State = stateFailed
		last.Verdict = blame.Of(why)
		last.Reason = secret.Of(ctx).Scrub(why.Error())
	}
	if e, ok := errors.AsType[*engine.GaveUpError](why); ok {
		last.Mixed = e.Mixed
	}
	last.NoPictures = errors.Is(why, policy.ErrNoPictures)
	if errors.As(why, new(UnfitError)) {
		last.State = stateRefused
		last.Unchecked = errors.As(why, new(job.UncheckedError))
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), shutdownTimeout)
	defer cancel()
	got, _ := callReport.Ask(ctx, s.queue, last) // after an error, the owner will count the worker as lost
	if got.Void {
		s.repliesUnreliable.Store(true)
	}
}
