package program

import (
	"context"
	"fmt"
	"strings"
	"time"

	"focus/cmd/internal/program/gateway"
	"focus/internal/fault/blame"
	"focus/internal/fault/secret"
	"focus/internal/sandbox"
	"focus/rollout"
)

// execution is one run of the program, for one rollout.
type execution struct {
	task    rollout.Task
	session *gateway.Session
	plays   *gateway.Plays
	seed    int64
	limit   time.Duration
	// attempt is the sandbox of the task, and is nil on the host. workspace is nil unless the rollout is a branch or
	// may get branches.
	attempt   *sandbox.TaskAttempt
	workspace *workspace
	git       gitDates
}

// process is a program that has started: a command, a function or a trainer's own code. It is ended when the context
// with which it was started ends.
type process struct {
	// wait waits for the end of the program. It may be called only once.
	wait func() exit
	// used returns the time that the program has run so far, including its waits for the model.
	used func() time.Duration
}

// exit says how a program has ended. The zero value is a normal end without a reward.
type exit struct {
	reward *float64
	// agents is nil unless the program gives its agents their own scores.
	agents rollout.AgentScores
	// mistakeTurn is the turn in which the model made its mistake, if the program returns that with its reward.
	mistakeTurn *int
	// metrics are the other numbers that the program returns with its reward.
	metrics rollout.Metrics
	// output is what the program has printed or returned. noReward says why a value that it has returned is no reward.
	output, noReward string
	// code is the exit code of a command, and stderr is the end of its standard error if that code is not 0. For a
	// trainer's program, stderr is the traceback. stderr can contain secrets.
	code   int
	stderr string
	// raised is what the Python worker reports about the exception of a function.
	raised []blame.Evidence
	// failure says how the program has failed. timedOut says that it was ended at its time limit.
	failure  string
	timedOut bool
	// err is a failure of the infrastructure.
	err error
}

// run starts the program, and returns when it has ended. A program that gives the reward may go on after its
// session is over, so that it can score what it has.
func (p *Player) run(ctx context.Context, t *execution) exit {
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	// A command gives no reward, so it is ended as soon as a limit has ended its session.
	var sessionOver <-chan struct{}
	start := p.handOut
	switch {
	case t.attempt != nil:
		start = p.startInSandbox
		sessionOver = t.session.Done()
	case p.command != nil:
		start = p.startOnHost
		sessionOver = t.session.Done()
	case p.function != nil:
		start = p.startFunction
	}
	r, err := start(ctx, t)
	if err != nil {
		return exit{err: err}
	}
	ended := make(chan exit, 1)
	go func() { ended <- r.wait() }()
	spent := func() time.Duration { return t.ownTime(r) }
	if t.workspace != nil {
		t.workspace.spent = spent
		close(t.workspace.started)
	}
	for elapsed := time.Duration(0); ; elapsed = spent() {
		left, changed := t.workspace.timeLeft(t.limit, elapsed)
		if left <= 0 {
			break
		}
		select {
		case <-changed:
		case end := <-ended:
			return end
		case <-sessionOver:
			stop()
			return exit{output: (<-ended).output}
		case <-time.After(max(left, t.limit/100)):
		}
	}
	end := exit{timedOut: true}
	_, _ = t.session.Finish(end.stopReason(t)) // no turn is taken while the program ends; play gets the result
	stop()
	end.output = (<-ended).output
	return end
}

// sharedHang returns an outage if a program has reached the safety limit while programs of other tasks hang too, and
// none has ended since. A service that all of them need is then the likely cause. Otherwise the rollout is scored, so
// that a model cannot escape a bad reward by making the program sleep.
func (p *Player) sharedHang(t *execution, end exit) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	if !end.timedOut {
		p.lastEnd = time.Now()
		return nil
	}
	since := t.session.LastActive()
	hasOwnLimit := p.config.Timeout > 0 || t.attempt != nil && t.attempt.AgentTime > 0
	hangs := func(s *gateway.Session) bool { return time.Since(s.LastActive()) > t.limit/2 }
	if hasOwnLimit || !hangs(t.session) || time.Since(p.lastEnd) < t.limit/2 {
		return nil
	}
	isShared := p.lastHang.After(since)
	for s, task := range p.open {
		isShared = isShared || task != t.task.Key() && s.Requests() > 0 && hangs(s)
	}
	if !isShared {
		return nil
	}
	p.lastHang = time.Now()
	return blame.Mark(blame.Outage, causedError{"player_unreachable", fmt.Sprintf("the programs of several tasks hang, and one was ended after %s. "+
		"A service of the program may be down. To score such rollouts, set player.timeout", t.limit)})
}

// ownTime returns the time of a program without its waits for the model. If those counted, a slow server would
// lower rewards.
func (t *execution) ownTime(p process) time.Duration { return p.used() - t.session.Waited() }

// stopReason returns the stop reason of a program that has ended in this way, and its failure if it has failed.
func (e exit) stopReason(t *execution) (rollout.StopReason, *rollout.Failure) {
	why := rollout.StopProgramFailed
	// Programs print their settings when they crash, and the key of the session must not reach a row.
	detail := strings.ReplaceAll(e.failure, t.session.Key(), secret.Mask)
	if e.timedOut {
		why = rollout.StopTimeLimit
		detail = fmt.Sprintf("the program took longer than %s (player.timeout)", t.limit)
	} else if detail == "" {
		return rollout.StopAnswered, nil
	}
	return why, &rollout.Failure{Class: rollout.FailureTask, Cause: string(why), Detail: strings.ToValidUTF8(detail, "\uFFFD")}
}

// withOutput describes a failure with the end of what the program wrote. Its last line comes first, because
// some messages show only one line.
func withOutput(how string, lines []string) string {
	if len(lines) == 0 {
		return how
	}
	how += ": " + lines[len(lines)-1]
	if len(lines) > 1 {
		how += "\n" + strings.Join(lines, "\n")
	}
	return how
}
