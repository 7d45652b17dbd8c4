package python

import (
	"slices"
	"time"

	"focus/internal/fault/blame"
	"focus/internal/host/account"
)

const (
	// quick is the time of a call after which it pays to send the next calls ahead. A call
	// that waits behind a slow one could have run in another worker.
	quick = 10 * time.Millisecond
	// ahead is how many quick calls are sent ahead.
	ahead = 16
	// paceCalls is about how many of the last calls make up the pace of a worker.
	paceCalls = 8
	// longestPause is how long answers may wait to be read together.
	longestPause = 20 * time.Millisecond
)

// call is one frame that a worker answers.
type call struct {
	id uint64
	// body is the frame without its id: a JSON object with at least one key.
	body  []byte
	limit time.Duration
	// cpu is the CPU time that the call may use, or 0 if only limit counts.
	cpu time.Duration
	// patience is how much longer than limit the call may take until the worker is killed.
	patience time.Duration
	// what names the call in errors.
	what string
	// home is the worker that must answer; nil for any.
	home *slot
	// splittable says that the call belongs to a session that env.split_groups could have put into another worker.
	splittable bool
	// life is the number of the process at home that has the call's session; 0 for any.
	life int
	// together says that the worker runs this call at the same time as others of its kind.
	together bool
	// code is what the call runs; nil while it is loaded or tried out.
	code *code
	// model returns what the model has put into the call; nil if nothing.
	model func() blame.Model
	// began is when the worker began the call, and moved when a call ahead of it ended in another worker.
	began, moved time.Time
	// ended is when its answer came.
	ended time.Time
	// stopped says that the time of a call that runs together with others is over.
	stopped bool
	// blocked is how long the call kept its worker without using the CPU. It comes with the answer.
	blocked time.Duration
	// services are those of [blame.Call]. They come with the answer too.
	services []string
	// alone says that no other call may be on its way to the same worker.
	alone bool
	// forgotten says that nobody waits for the answer.
	forgotten bool
	// deaths counts the workers that ended while they ran this call.
	deaths int
	// deadly names a reset or step of an environment in [Host].deadly; empty for other calls.
	deadly string
	// repeat returns the frames that make the call in a new worker; nil if it is never repeated there.
	repeat func() []frame
	// at is the worker that got the call.
	at *slot
	// again says that the worker gets nothing else before: a new process loads what the ones before it had
	// loaded, or an old one ends.
	again  bool
	answer chan answer
	holding
}

// answer is what came back for a call: the line of the worker, or the reason why there is
// none.
type answer struct {
	line []byte
	err  error
	// ended says that the worker ended while it ran this call alone.
	ended bool
	// terminated says that SIGTERM has ended it.
	terminated bool
}

// slot is the place of one worker. When its process ends, the next one takes the place.
type slot struct {
	// number is its place among the workers of its host. For objects, that is the rank.
	number int
	// proc is nil while no process runs here.
	proc *process
	// life is the number of the process that runs here or will start next, from 1.
	life int
	// own are the calls that only this worker may answer, oldest first.
	own []*call
	// sent are the calls without an answer, in the order in which the worker got them.
	sent []*call
	// plays wait for the functions of a [Program] that run here, by the ids of their answers.
	plays map[uint64]*call
	// since is the time of the last answer, or when the worker got the call at the front after it.
	since time.Time
	// told is when the worker was first interrupted after since. Its patience begins then and not
	// at the end of the limit, because focus itself could have been stopped meanwhile.
	told time.Time
	// held is how long the calls of each activity have held the worker. reported is the part of the time after since
	// that [Host.noteHold] has counted.
	held     account.Times
	reported time.Duration
	// pace is the mean time of the last calls.
	pace time.Duration
	// ran is the mean time for which the last calls that ran together with others have kept the main thread.
	ran time.Duration
	// answered says that the process has answered a call.
	answered bool
	// failed counts the processes in a row that ended without an answer.
	failed int
	// retired is the life of the last process that was told to end.
	retired int
	// last says how the last process ended.
	last *Error
	// broken says why no process runs here any more; nil while one does.
	broken error
}

// room reports whether the worker may get the call now.
func (s *slot) room(c *call) bool {
	switch {
	case s.broken != nil:
		return false
	case len(s.own) > 0 && s.own[0].again && !c.again:
		return false // the worker must load its files first
	case len(s.sent) == 0:
		return true
	case c.alone || s.sent[0].alone:
		return false
	case c.together:
		return len(s.sent) < maxAhead
	case s.front().together:
		return true // these calls leave the worker free while they wait
	}
	return s.answered && s.pace < quick && len(s.sent) < ahead
}

// front returns the oldest call that holds up others or, if all run together, the oldest of all. The
// worker must have one.
func (s *slot) front() *call {
	return s.sent[max(0, slices.IndexFunc(s.sent, func(c *call) bool { return !c.together }))]
}

// suspects returns the calls that may be running: the first one or, if it runs together
// with others, all.
func (s *slot) suspects() []*call {
	if len(s.sent) > 0 && !s.sent[0].together {
		return s.sent[:1]
	}
	return s.sent
}

// take removes the call with this id from those that were sent; nil if there is none.
func (s *slot) take(id uint64) *call {
	i := slices.IndexFunc(s.sent, func(c *call) bool { return c.id == id })
	if i < 0 {
		return nil
	}
	c := s.sent[i]
	c.began = s.since
	s.sent = slices.Delete(s.sent, i, i+1)
	now := time.Now()
	s.pace += (now.Sub(s.since) - s.pace) / paceCalls
	s.since, c.ended = now, now
	return c
}

// pause returns how long to wait before the next answers are read. While the worker has
// enough to do, several quick answers are read together: to wake up for each of them costs
// focus more CPU time than to handle it.
func (s *slot) pause() time.Duration {
	if len(s.sent) < ahead/2 || s.sent[0].together {
		return 0
	}
	return min(s.pace*time.Duration(len(s.sent))/2, longestPause)
}

// fill sends the next calls to a worker while it has room. The caller holds the lock.
func (h *Host) fill(s *slot) {
	for s.proc != nil {
		from := &s.own
		if len(s.own) == 0 || len(h.waiting) > 0 && h.waiting[0].id < s.own[0].id && !s.own[0].again {
			from = &h.waiting
		}
		if len(*from) == 0 || !s.room((*from)[0]) {
			return
		}
		s.send(from)
	}
}

// spread sends waiting calls, each to the worker with the fewest, while one has room. The
// caller holds the lock.
func (h *Host) spread() {
	for len(h.waiting) > 0 {
		var to *slot
		for _, s := range h.slots {
			if s.proc != nil && s.room(h.waiting[0]) && (to == nil || len(s.sent) < len(to.sent)) {
				to = s
			}
		}
		if to == nil {
			return
		}
		to.send(&h.waiting)
	}
}

// send sends the first of the calls.
func (s *slot) send(from *[]*call) {
	c := (*from)[0]
	(*from)[0], *from = nil, (*from)[1:]
	if len(s.sent) == 0 || !c.together && s.front().together {
		s.since = time.Now()
	}
	c.at, c.life = s, s.life
	s.sent = append(s.sent, c)
	s.proc.calls <- c
	if c.stopped {
		s.stop(c)
	}
}

func (s *slot) stop(c *call) {
	s.proc.calls <- &call{id: c.id, body: []byte(`{"op":"stop"}`)}
}
