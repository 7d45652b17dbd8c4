package main

import (
	"slices"
	"time"

	"focus/internal/testkit/gpu"
	"focus/rollout"
)

const (
	// roundTrip is the time between two requests of a rollout, in addition to the time of its tool.
	roundTrip = 10 * time.Millisecond
	// notes is the number of tokens that a fold keeps.
	notes = 500
)

// world is the state of one simulation of a cell.
type world struct {
	cell
	shape shape
	model gpu.Model
	// drawn is the seed of this simulation.
	drawn   uint64
	clock   *clock
	engines []*engine
	client  client
	// ready has the rollouts that wait because of the client's limit, and playing counts the rollouts that run.
	ready   []func(*process)
	playing int
	// least is the least time in seconds that one GPU would need for the requests so far.
	least float64
	// lastID is the last token id that was handed out to make a simulated text unique.
	lastID rollout.TokenID
	// updates counts the trainer's steps, and awaited is the number of groups that the trainer waits for.
	updates, awaited int
}

// task is the group of rollouts of one simulated task.
type task struct {
	row, epoch int
	// open counts the rollouts and scores that have not ended.
	open int
	rows []text
}

// result is what one simulation has measured.
type result struct {
	seconds float64
	// ratio is the time taken, divided by the least time that the GPUs need. idle is the part of the ratio in which the
	// GPUs had no request.
	ratio, idle float64
	// computed is the number of prompt tokens that the GPUs computed.
	computed float64
}

// play simulates a cell once, with the client that newClient returns.
func play(c cell, seed uint64, newClient func(*world) client) result {
	w := &world{cell: c, shape: shapes()[c.job], drawn: seed, clock: &clock{}}
	defer w.clock.stop()
	w.model = c.model(w.shape)
	for range c.gpus {
		w.engines = append(w.engines, &engine{Scheduler: gpu.NewScheduler(w.model), clock: w.clock})
	}
	w.client = newClient(w)
	w.clock.every(time.Second, w.dispatch)
	if w.shape.async {
		return w.playTraining()
	}
	for epoch := 1 - c.epoch; epoch < 0; epoch++ {
		w.playEpoch(epoch)
	}
	return w.measure(func() { w.playEpoch(0) })
}

// measure runs f, and returns the virtual time and the GPU work that it took.
func (w *world) measure(f func()) (r result) {
	spent := func() (busy, computed float64) {
		for _, e := range w.engines {
			busy += e.busy.Seconds()
			computed += float64(e.Load().Computed)
		}
		return busy, computed
	}
	began := w.clock.elapsed
	busyBefore, computedBefore := spent()
	leastBefore := w.least
	f()
	least := w.least - leastBefore
	busy, computed := spent()
	r.seconds = (w.clock.elapsed - began).Seconds()
	r.ratio = r.seconds * float64(w.gpus) / least
	r.idle = r.ratio - (busy-busyBefore)/least
	r.computed = computed - computedBefore
	return r
}

func (w *world) playEpoch(epoch int) {
	var tasks []*task
	for row := range w.taskCount(w.shape) {
		tasks = append(tasks, w.start(row, epoch))
	}
	for _, t := range tasks {
		w.clock.runUntil(func() bool { return t.open == 0 })
	}
}

// dispatch starts as many rollouts as the client allows.
func (w *world) dispatch() {
	for len(w.ready) > 0 && w.playing < w.client.limit() {
		next := w.ready[0]
		w.ready = w.ready[1:]
		w.playing++
		w.clock.spawn(func(p *process) {
			next(p)
			w.playing--
			w.dispatch()
		})
	}
}

func (w *world) newID() rollout.TokenID {
	w.lastID++
	return w.lastID
}

// start queues the rollouts of a task.
func (w *world) start(row, epoch int) *task {
	sh := w.shape
	t := &task{row: row, epoch: epoch, open: group}
	w.least += w.leastToCompute(sh.system, sh.root)
	root := text{}.with(0, sh.system).with(w.newID(), sh.root)
	rollouts := w.draw(sh, w.drawn, row, epoch)
	branches := func(from text) (all []func(*process)) {
		for _, turns := range rollouts {
			all = append(all, func(p *process) { w.finish(t, w.converse(p, t, from, turns[sh.trunk:])) })
		}
		return all
	}
	if sh.trunk == 0 {
		w.ready = append(w.ready, branches(root)...)
	} else {
		w.ready = append(w.ready, func(p *process) {
			trunk := w.converse(p, t, root, rollouts[0][:sh.trunk])
			w.ready = slices.Concat(branches(trunk), w.ready) // the branches of a tree start before a new task does
		})
	}
	w.dispatch()
	return t
}

// converse simulates the turns of a rollout after a prompt, and returns the prompt that would come next.
func (w *world) converse(p *process, t *task, from text, turns []turn) text {
	c := w.client.begin(t)
	prompt, id := from.fork(), w.newID()
	for _, turn := range turns {
		if w.shape.foldAbove > 0 && prompt.ids.Len() > w.shape.foldAbove {
			id = w.newID()
			prompt = from.fork().with(id, notes)
			w.least += w.leastToCompute(from.ids.Len(), notes)
		}
		w.least += w.leastToSample(from.ids.Len(), prompt.ids.Len(), turn.reply)
		for left := turn.reply; left > 0; p.sleep(roundTrip) {
			n := c.sample(p, prompt, id, left, turn.beyond)
			prompt = prompt.with(id, n)
			left -= n
		}
		p.sleep(turn.tool)
		w.least += w.leastToCompute(prompt.ids.Len(), turn.output)
		prompt = prompt.with(id, turn.output)
	}
	c.end()
	return prompt
}

// finish records a rollout that has ended. If the job has a teacher, that scores the group's sequences once all its
// rollouts have ended.
func (w *world) finish(t *task, row text) {
	if !w.shape.teacher {
		t.open--
		return
	}
	t.rows = append(t.rows, row)
	if len(t.rows) < group {
		return
	}
	for _, row := range t.rows {
		w.least += w.leastToCompute(0, row.ids.Len())
		w.clock.spawn(func(p *process) {
			c := w.client.begin(t)
			c.score(p, row)
			c.end()
			t.open--
		})
	}
}

// leastToCompute returns the seconds that a GPU needs to compute n prompt tokens that follow before tokens.
func (w *world) leastToCompute(before, n int) float64 {
	return float64(n) * (w.model.Prompt + w.model.Attend*float64(before+n/2))
}

// leastToSample returns the seconds of GPU time that a reply of n tokens needs, if each step has a full cache or no
// free slot. The first shared tokens of the prompt also belong to other rollouts, and need no room.
func (w *world) leastToSample(shared, prompt, n int) float64 {
	m := w.model
	length := float64(prompt) + float64(n)/2
	partOfStep := max((length-float64(shared))/float64(m.Cache-w.shape.system), 1/float64(m.Slots))
	return float64(n) * (partOfStep*m.Step + m.Sample + length*m.Read)
}
