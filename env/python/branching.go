package python

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"focus/env"
	"focus/internal/fault/notice"
	"focus/rollout"
)

// These are the values of the job's key env.branching.
const (
	byCopy   = "copy"
	byReplay = "replay"
)

const copyAdvice = "If a copy.deepcopy of your object shares nothing that a rollout changes, set env.branching to copy"

// notWatched is the reason against a copy of an object that lives in the user's own process.
const notWatched = "focus does not watch what an object shares with the rest of your process"

// probeAnswer is the answer to the frame `probe`.
type probeAnswer struct {
	Replay    string
	Elsewhere bool
	DrawsFrom string `json:"draws_from"`
}

// try opens a session for one task, and decides how rollouts branch. It returns an error if the
// environment cannot play the task.
func (w *World) try(ctx context.Context, task rollout.Task) error {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.tried {
		return nil
	}
	requested := cmp.Or(w.cfg.Branching, w.loaded.Branching)
	// Rollouts that share given turns can then copy the session, so the probe must try a copy.
	if w.Starts && requested == byCopy {
		w.Whole = false
	}
	f := openFrame(w, task)
	f.Op = "probe"
	unwatched := w.host.inCaller() && requested == ""
	f.Whole = w.Whole || requested == byReplay || unwatched
	c, err := f.call(w.limit, rowOf(task))
	if err != nil {
		return err
	}
	c.home, c.patience = w.host.homeOf(task), importLimit // a probe makes several calls, each with its own limit
	var a probeAnswer
	err = w.host.do(ctx, c, &a)
	// The class needs a sandbox, which a coordinator does not make. Each worker of the cluster probes the class itself.
	if a.Elsewhere && w.host.LeftToWorkers != nil && w.host.LeftToWorkers() {
		w.tried = true
		return nil
	}
	// A reset that takes too long once, or ends the process, does not mean that the task cannot be played.
	e, ok := errors.AsType[*Error](err)
	transient := ok && (e.kind == kindLimit || e.kind == kindLost)
	if err != nil && !transient {
		return w.marked(located(w.cfg.Path, err), nil)
	}
	if a.DrawsFrom != "" {
		w.warn(notice.RandomShared, "seed", "reset draws from %s, which gives all rollouts of a task the same numbers. "+
			"If it names a session or a folder with them, the rollouts share that: use uuid or tempfile. "+
			"If it only makes up the task, set warnings.random-shared to ignore", a.DrawsFrom)
	}
	if unwatched {
		a.Replay = notWatched
	}
	if err := w.chooseBranching(requested, a.Replay); err != nil {
		return err
	}
	w.tried = true
	return nil
}

// chooseBranching decides between copy and replay, and tells the user. requested is what the job or the class
// asks for. whyNoCopy is the reason that the probe has found against a copy, or empty.
func (w *World) chooseBranching(requested, whyNoCopy string) error {
	by := "the class says so"
	if w.cfg.Branching != "" {
		by = "env.branching says so"
	}
	switch {
	case w.Whole:
		// The search never branches a rollout, so there is nothing to choose.
	case whyNoCopy != "" && w.cfg.Branching == byCopy:
		return fmt.Errorf("branching: the objects of %s cannot be copied: %s. Give the class a method __deepcopy__, or leave the key out", w.cfg.Path, whyNoCopy)
	case requested == byReplay:
		w.say("a branch replays the actions of its rollout, because %s", by)
	case whyNoCopy == notWatched:
		// This is the usual case, so it gets no advice. The user must still know that an action with an effect outside the
		// object has that effect again. A replay that differs, or that bounds the job's speed, advises a copy by itself.
		w.say("a branch repeats the earlier actions in a new object (env.branching)")
	case whyNoCopy != "":
		// If the object writes a file, for example, two copies would read each other's changes, and get wrong rewards.
		w.say("a branch replays the actions of its rollout, because %s. %s", whyNoCopy, copyAdvice)
	case requested == byCopy:
		w.copies = true
		w.say("a branch copies the object, because %s", by)
	default:
		w.copies = true
		w.say("a branch copies the object, because it has touched nothing outside itself. If it does later, branches replay. env.branching overrides this")
	}
	return nil
}

// fork copies a session within its worker. If that is not safe or not possible, the new session has only
// the history, and replays it when it is first used.
func (w *World) fork(ctx context.Context, from env.Session) (env.Session, error) {
	st, err := w.stateOf(from)
	if err != nil {
		return env.Session{}, err
	}
	old := st.State
	s := &session{world: w, name: w.host.name("s"), task: old.task, home: old.home, over: old.over, tools: old.tools, past: old.past, lateReaders: old.lateReaders}
	if w.copies && old.life.Load() != 0 {
		var a stepped
		s.named.Store(true)
		err := old.ask(ctx, frame{Op: "fork", To: s.name}, &a)
		if err != nil || a.Replay != "" {
			s.send(frame{Op: "close"})
		}
		switch {
		case isLost(err):
			// Another call has ended the worker. The branch still has the history, and replays it.
		case err != nil:
			return env.Session{}, err
		case a.Replay != "":
			w.noteRefusedCopy(a.Replay)
		default:
			s.life.Store(old.life.Load())
		}
	}
	w.host.sessions.add(s)
	st.State = s
	return env.Session{State: st}, nil
}

func (w *World) forkReplays() bool { return !w.copies || w.copyRefused.Load() }

func (w *World) noteRefusedCopy(why string) {
	w.copyRefused.Store(true)
	w.warn(notice.EnvReplay, "replay", "branches now replay the actions of their rollouts, because %s. %s", why, copyAdvice)
}

// hash returns the hash of a step's observations, without the text that env.ignore allows to differ in a replay.
func (w *World) hash(t *rollout.Transition) string {
	return env.HashObservations(w.replayRule.StripObservations(t))
}
