package cluster

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	"focus/cmd/internal/cluster/queue"
	"focus/cmd/internal/job"
	"focus/env/python"
	"focus/internal/batch/rundir"
	"focus/internal/fault/notice"
	"focus/internal/turn/picture"
)

const (
	defaultLease = 20 * time.Second
	// shutdownTimeout is how long either side waits for the other at the end.
	shutdownTimeout = 5 * time.Second
	// reconnectTime is the time in which a worker that waits finds a queue that has come back.
	reconnectTime = 3 * time.Second
	// electionTimeout is how long an owner waits at its start for a NATS cluster that has lost a leader.
	electionTimeout = 2 * time.Minute
	exposedWarning  = "the queue is used across machines without TLS: whoever can read the network gets its token, and can run code on the workers"
	useTLS          = "Use TLS as `focus help operation` shows. In a private network, "
)

// Config says where the owner of a run meets its workers.
type Config struct {
	// Listen is the HOST:PORT of an embedded server. Without it, URL is the address of an existing one.
	Listen, URL string
	Access      queue.Access
	// Lease is the time after which the tasks of a silent worker go to another one. Default 20s.
	Lease time.Duration
	// Ready gets the address for workers, and their flag --unencrypted if they need it. It may be nil.
	Ready func(url string)
	// Returns reports whether a job that has ended well will be started again. It may be nil.
	Returns func() bool
}

// Owner lets workers play one run. It implements [job.Workers].
type Owner struct {
	cfg      Config
	queue    *queue.Queue
	job      *job.Live
	dir      string
	store    fileStore
	pictures *picture.Store
	// files and machine are what the job's code needs.
	files   []string
	machine python.Machine
	// end ends the serving of calls.
	end context.CancelFunc
	// main is the owner whose workers and policy this one uses, or nil.
	main *Owner
	// name is random. Beside a main owner it names the queue.
	name string

	monitor
	ledger
	orders orders
	// play is nil before the job has begun.
	play *ownerRun
	// ahead are the evaluations that have begun before the job. Workers join them first. Their locks
	// are taken after this one.
	ahead []*Owner
	// verdicts has the checks of rows that a worker has got, by their ids. A value is nil until the answer comes.
	verdicts map[string]*rowVerdict
	// opened says that a worker has opened the job.
	opened bool
	// hadTask says that the owner has offered a task.
	hadTask bool
	// relayed has the lines of the workers that were shown.
	relayed map[string]bool
}

// NewOwner returns an owner that has opened nothing yet.
func NewOwner(c Config) *Owner {
	c.Lease = cmp.Or(c.Lease, defaultLease)
	return &Owner{cfg: c, name: rand.Text(), ledger: newLedger(), relayed: map[string]bool{}, verdicts: map[string]*rowVerdict{}}
}

// Beside returns the workers for another job with the same policy, such as an evaluation.
func (o *Owner) Beside() job.Workers {
	other := NewOwner(Config{Lease: o.cfg.Lease})
	other.main = o
	return other
}

// Open implements [job.Workers].
func (o *Owner) Open(ctx context.Context, l *job.Live, run string) (err error) {
	o.files, err = userFiles(l, run)
	if err != nil {
		return err
	}
	o.machine, err = machineOf(ctx, l, notDataOf(l.Plan, run))
	if err != nil {
		return err
	}
	o.job = l
	o.pictures = l.Pictures()
	// Each owner has its own folder, so that one whose run was taken over cannot touch that of the next.
	o.dir = filepath.Join(run, rundir.QueueName, o.name)
	o.store = fileStore(filepath.Join(o.dir, "files"))
	if err := os.RemoveAll(filepath.Dir(o.dir)); err != nil {
		return err
	}
	o.cfg.Access.Unencrypted = !l.Plan.Warnings.StopsAt(notice.Unencrypted)
	switch {
	case o.main != nil:
		o.queue = o.main.queue.Beside(o.name)
		o.store = o.main.store
	case o.cfg.Listen != "":
		o.queue, err = queue.Listen(o.cfg.Listen, o.dir, o.cfg.Access)
	default:
		o.queue, err = queue.Dial(o.cfg.URL, o.cfg.Access)
	}
	if errors.Is(err, queue.ErrUnencrypted) {
		o.warn(notice.Unencrypted, err.Error()+". "+useTLS+"write `warnings: {unencrypted: ignore}`, and give each worker --unencrypted")
		err = cmp.Or(l.Plan.Warnings.Err(), err)
	}
	if err != nil {
		return errors.Join(err, o.deleteFolder())
	}
	serving, end := context.WithCancel(context.WithoutCancel(ctx))
	o.end = end
	err = o.emptyQueue(ctx)
	if err == nil {
		err = o.serve(serving)
	}
	if err != nil {
		return errors.Join(err, o.disconnect())
	}
	if o.main == nil {
		l.Model.Policy = ownerPolicy{l.Model.Policy, o}
		l.Model.Can = l.Model.Policy.Abilities()
	}
	if o.queue.Exposed {
		o.warn(notice.Unencrypted, exposedWarning)
	}
	if o.cfg.Ready != nil {
		o.cfg.Ready(o.queue.WorkerArguments())
	}
	return nil
}

// emptyQueue makes the queue anew, because the manifest says what is left to do.
func (o *Owner) emptyQueue(ctx context.Context) error {
	if err := o.checkAlone(ctx); err != nil {
		return err
	}
	for began := time.Now(); ; {
		o.queue.Delete(ctx)
		err := o.queue.Create(ctx, o.cfg.Lease)
		if err == nil || !o.queue.MayPass(err) || time.Since(began) > electionTimeout || !sleep(ctx, time.Second, nil) {
			return err
		}
	}
}

func (o *Owner) serve(ctx context.Context) error {
	q := o.queue
	return errors.Join(
		callPing.Serve(ctx, q, func(context.Context, none) (none, error) { return none{}, nil }),
		callHello.Serve(ctx, q, o.greet), callJoin.Serve(ctx, q, o.admit), callReport.Serve(ctx, q, o.answer), callFile.Serve(ctx, q, o.sendFile),
		callChecked.Serve(ctx, q, o.noteVerdict),
	)
}

// checkAlone returns an error if another owner answers on the queue.
func (o *Owner) checkAlone(ctx context.Context) error {
	if _, err := callPing.Ask(ctx, o.queue, none{}); err == nil {
		return fmt.Errorf("queue %s: another run uses it: give each run a name, as in nats://HOST:PORT/NAME", o.queue.URL)
	}
	return nil
}

// Close implements [job.Workers].
func (o *Owner) Close(complete bool) error {
	if o.main != nil {
		o.main.order(func(all *orders) {
			all.Beside = slices.DeleteFunc(slices.Clone(all.Beside), func(name string) bool { return name == o.name })
			o.main.ahead = slices.DeleteFunc(o.main.ahead, func(other *Owner) bool { return other == o })
		})
	}
	if o.job.Claim.Check() != nil {
		return o.disconnect() // the queue and the workers belong to the owner that has taken over
	}
	dismisses := complete && (o.cfg.Returns == nil || !o.cfg.Returns())
	if dismisses {
		o.awaitReconnects()
	}
	ctx, cancel := context.WithTimeout(context.Background(), shutdownTimeout)
	defer cancel()
	if dismisses {
		signalEnd.Send(o.queue)
		if o.cfg.URL != "" && o.play != nil {
			o.queue.MarkEnded(ctx, o.play.welcome.Run)
		}
	}
	o.queue.Delete(ctx)
	return o.disconnect()
}

// awaitReconnects keeps the owner's own queue open for a moment if there was nothing to do. A trainer that has died after
// its last checkpoint ends at once, and its workers would miss the end and wait in vain.
func (o *Owner) awaitReconnects() {
	var hadTask bool
	o.change(func() { hadTask = o.hadTask })
	if o.cfg.Listen != "" && !hadTask {
		sleep(context.Background(), reconnectTime, nil)
	}
}

func (o *Owner) disconnect() error {
	o.change(func() { o.orders.Over = true }) // a check of rows may still wait
	o.end()
	o.queue.Close()
	return o.deleteFolder()
}

func (o *Owner) deleteFolder() error {
	err := os.RemoveAll(o.dir)
	_ = os.Remove(filepath.Dir(o.dir)) // it stays if another owner uses it
	return err
}

// order changes the orders of all workers.
func (o *Owner) order(change func(*orders)) {
	o.change(func() { change(&o.orders) })
	signalOrders.Send(o.queue)
}
