package cluster

import (
	"errors"
	"time"

	"focus/cmd/internal/cluster/queue"
	"focus/cmd/internal/job"
	"focus/dataset"
	"focus/internal/batch/adviser"
	"focus/internal/batch/engine"
	"focus/internal/batch/rundir"
	"focus/internal/batch/tally"
	"focus/internal/fault/blame"
	"focus/internal/fault/notice"
	"focus/internal/resume/replies"
	"focus/policy"
	"focus/rollout"
)

// The calls that an owner serves, and its signals.
const (
	callPing    queue.Call[none, none]             = "ping"
	callHello   queue.Call[hello, string]          = "hello"
	callJoin    queue.Call[hello, *queue.Parcel]   = "join"
	callFile    queue.Call[filePart, queue.Parcel] = "file"
	callReport  queue.Call[status, orders]         = "report"
	callTake    queue.Call[claim, grant]           = "take"
	callDeliver queue.Call[delivery, bool]         = "deliver"
	callReturn  queue.Call[returned, none]         = "return"
	callChecked queue.Call[rowVerdict, none]       = "checked"

	// signalOrders lets workers report at once. signalEnd says that the job is complete.
	signalOrders queue.Signal = "orders"
	signalEnd    queue.Signal = "end"
)

type none struct{}

// hello introduces a worker. The answer of callHello is the owner's build. All versions of focus must
// be able to read both.
type hello struct{ Member, Name, Build string }

// welcome is what a worker needs to open the job.
type welcome struct {
	Assignment
	// Member is what this owner calls the worker. No other owner knows that name.
	Member string
	// Queue is set for an evaluation that comes before the main job, and names its queue.
	Queue string
	// Run names the run for as long as its replies stay valid.
	Run          string
	Files, Model []file
	TeacherFiles map[string][]file
	Lease        time.Duration
	Before       tally.Tally
	Orders       orders
	// Lineage is set for a policy with servers.
	Lineage *policy.Lineage
}

// The states of [rundir.Worker].
const (
	stateJoining = "joining"
	stateUp      = "up"
	stateLost    = "lost"
	stateLeft    = "left"
	stateRefused = "refused"
	stateFailed  = "failed"
)

// status is what a worker reports, about once a second.
type status struct {
	Member, Host, State, Reason string
	// Verdict says who is to blame for Reason, and Mixed is copied from its [engine.GaveUpError].
	Verdict blame.Verdict
	Mixed   bool
	// Unchecked says that the reason is a [job.UncheckedError].
	Unchecked bool
	// NoPictures says that it is [policy.ErrNoPictures].
	NoPictures bool
	// Broken is set if the worker has left because the user's code gave no score.
	Broken *engine.BrokenError
	// Epoch is the epoch of the last orders that the worker has carried out.
	Epoch    int
	Progress rundir.Progress
	// Warnings are the worker's warnings that the coordinator has not confirmed yet.
	Warnings []notice.Warning
	// Notices are lines that the worker has shown itself.
	Notices []string
	Moments []moment
}

// moment is a sample of a worker's engine, from which the summary says what bounded the run.
type moment struct {
	tally.Moment
	For time.Duration
}

// orders answer a status.
type orders struct {
	// Over tells the worker to hand its tasks back and join anew. With Void its replies may name the
	// wrong weights.
	Over, Void bool
	// Epoch counts the changes of Paused. It has nothing to do with the epochs of the tasks.
	Epoch  int
	Paused bool
	// Updates counts the changes of the weights. Checkpoint is set if workers load them themselves.
	Updates    int
	Version    rollout.PolicyVersion
	Checkpoint []file
	// Trained is set if a trainer changes the weights of the servers.
	Trained *trained
	Share   share
	// URLs is the text of policy.urls_file.
	URLs string
	// Beside names the queues of jobs that use the same policy.
	Beside []string
}

// claim names a task and the worker that asks for it, delivers it or returns it.
type claim struct {
	Member string
	Key    rollout.TaskID
}

// verdict says what a worker does with a ticket.
type verdict int

const (
	// returnLater: return it, because another worker plays the task or the job is stopping.
	returnLater verdict = iota
	// tryElsewhere: return it for a moment only. Other workers have then waited longer, so one of them gets it.
	tryElsewhere
	// obsolete: finish it.
	obsolete
	// emptyFirst: finish all other tasks and ask again.
	emptyFirst
	play
	// playAlone: play it, and take no other until it has ended.
	playAlone
)

// plays reports whether the worker gets the task.
func (v verdict) plays() bool { return v == play || v == playAlone }

// grant has a [work] if its verdict says to play.
type grant struct {
	Verdict verdict
	Work    queue.Parcel
}

type work struct {
	Task rollout.Task
	// Broken says that the task has failed before, so that its failures say nothing about the worker.
	Broken  bool
	Replies replies.Entries
	// Memory is what earlier groups have left for the task's group.
	Memory engine.Memory
	// Opening is for a worker that has not opened the task's source yet.
	Opening job.Opening
	// Readable is [job.Live.Readable] of the owner.
	Readable []string
}

// delivery has a [result]. The answer is false if the owner takes nothing more from this member.
type delivery struct {
	Claim  claim
	Result queue.Parcel
}

type result struct {
	Rows     dataset.Rows
	Unplayed string
	Report   adviser.Report
	Replies  replies.Entries
	Results  engine.Results
	Applied  []engine.Applied
	Failure  *failure
	// Warnings has the warning of the worker that stops the job, if there is one.
	Warnings []notice.Warning
	// Readable is [job.Live.Readable] of the worker.
	Readable []string
}

// failure is what can be sent of a [rollout.Failure] of the infrastructure.
type failure struct {
	Cause, Detail string
	Verdict       blame.Verdict
}

func (f *failure) restored() *rollout.Failure {
	if f == nil {
		return nil
	}
	return &rollout.Failure{Class: rollout.FailureInfrastructure, Cause: f.Cause, Detail: f.Detail, Err: blame.Mark(f.Verdict, errors.New(f.Detail))}
}

// returned hands a task back, with its replies so far.
type returned struct {
	Claim claim
	Run   string
	// Outage is the error that has cost the group a rollout, or empty. Verdict is that error's.
	Outage  string
	Verdict blame.Verdict
	Replies queue.Parcel
}
