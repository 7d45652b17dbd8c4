package pool

import "maps"

// waves divides the tasks by the time at which they began. An earlier wave has the higher rank, so a short
// conversation does not starve while long ones keep coming.
type waves struct {
	// wave is the number of the present wave.
	wave int
	// live counts the conversations, and endedInWave those that have ended in this wave.
	live, endedInWave int
}

// wavesPerTurnover is the number of waves in which as many conversations end as are live.
const wavesPerTurnover = 8

// task has what its conversations know about each other.
type task[S any] struct {
	live []*Conversation[S]
	// ended counts its other conversations.
	ended int
	salt  uint64
	// row is the hash of its name in every epoch, or 0.
	row uint64
	// firstWave is the wave in which it began, and lastWave the one in which a conversation of it last ended.
	firstWave, lastWave int
	// firstPrompt is the length of its first prompt.
	firstPrompt int
}

// join adds a new conversation to the task with a name. Without a name, it gets a task of its own.
func (p *Pool[S]) join(c *Conversation[S], name string) {
	t := p.tasks[name]
	if t == nil {
		t = &task[S]{firstWave: p.wave, salt: saltOf(name)}
		if name != "" {
			p.tasks[name] = t
		}
	}
	p.live++
	p.counter++
	c.task = t
	c.taskIndex = len(t.live)
	t.live = append(t.live, c)
	// A late branch has the wave of its task, so that a tree ends before newer tasks. But it is at most one
	// turnover ahead: in wave 20, a task of wave 3 counts as one of wave 12.
	c.rank = rank{wave: max(t.firstWave, p.wave-wavesPerTurnover), beginOrder: p.counter}
}

// leave takes out a conversation that has ended.
func (p *Pool[S]) leave(c *Conversation[S]) {
	t := c.task
	t.remove(c)
	t.ended++
	t.lastWave = p.wave
	// The priority of the siblings falls with each end. After a whole group it is not updated here, so that
	// the work for a large tree does not grow with the square of its size. Each request updates its own.
	if t.ended <= usualGroup {
		for _, sibling := range t.live {
			sibling.rerank()
			if sibling.pending && sibling.home == nil {
				p.waiting.fix(sibling)
			}
		}
	}
	p.live--
	p.endedInWave++
	if p.endedInWave >= max(usualGroup, p.live/wavesPerTurnover) {
		p.nextWave()
	}
}

// remove takes c out of the live conversations. The last one gets its index.
func (t *task[S]) remove(c *Conversation[S]) {
	last := len(t.live) - 1
	moved := t.live[last]
	moved.taskIndex = c.taskIndex
	t.live[c.taskIndex] = moved
	t.live[last] = nil
	t.live = t.live[:last]
}

// nextWave starts a wave, and forgets old tasks. A task without conversations stays for one turnover,
// because its tree may go on.
func (p *Pool[S]) nextWave() {
	p.wave++
	p.endedInWave = 0
	maps.DeleteFunc(p.tasks, func(_ string, t *task[S]) bool {
		return len(t.live) == 0 && t.lastWave < p.wave-wavesPerTurnover
	})
}
