package pool

// maxHeadStart is how many usual lengths a new conversation of an old task may be ahead of a new task.
const maxHeadStart = 8

// task has what its conversations know about each other.
type task struct {
	name string
	// live counts its conversations. ended counts those that have ended with a reply, and endedLength is their length.
	live, ended int
	endedLength float64
	// longest is the length of its longest conversation so far, and lastEpoch their mean in its last epoch, or 0.
	longest, lastEpoch float64
	// salt is the hash of its name, and row that of its name in every epoch. Each can be 0.
	salt, row uint64
	// began is the clock of the lengths at its start.
	began float64
	// firstPrompt is the length of its first prompt, and branched says that a conversation began with a longer one.
	firstPrompt int
	branched    bool
}

// tasks has the tasks by their names. A task without conversations stays for a while, because its tree may go on.
type tasks struct {
	// active has those with a conversation. The others are in resting, and later in fading.
	active, resting, fading map[string]*task
}

// leastResting is how many tasks without conversations are remembered at least.
const leastResting = 64

// take returns the task with a name, or nil, and makes it active.
func (ts *tasks) take(name string) *task {
	for _, from := range []map[string]*task{ts.active, ts.resting, ts.fading} {
		if t := from[name]; t != nil {
			delete(from, name)
			ts.active[name] = t
			return t
		}
	}
	return nil
}

// rest takes note of a task whose last conversation has ended.
func (ts *tasks) rest(name string) {
	if len(ts.resting) >= max(leastResting, len(ts.active)) {
		ts.fading = ts.resting
		ts.resting = map[string]*task{}
	}
	ts.resting[name] = ts.active[name]
	delete(ts.active, name)
}

// join adds a new conversation to the task with a name. Without a name, it gets a task of its own.
func (p *Pool[S]) join(c *Conversation[S], name, row string) {
	l := &p.lengths
	t := p.tasks.take(name)
	if t == nil {
		t = &task{name: name, salt: saltOf(name), row: saltOf(row), began: l.clock}
		t.lastEpoch = float64(l.lastEpoch[t.row])
		c.scout = true
		if name != "" {
			p.tasks.active[name] = t
		}
	}
	t.live++
	p.counter++
	c.task = t
	c.beginOrder = p.counter
	// A late branch has the age of its task, so that a tree ends before newer tasks. But a task that never
	// ends must not keep all others waiting.
	c.began = max(t.began, l.clock-maxHeadStart*l.usual())
}

// leave takes out a conversation that has ended.
func (p *Pool[S]) leave(c *Conversation[S]) {
	c.recordLength()
	c.task.live--
	if c.task.live == 0 && c.task.name != "" {
		p.tasks.rest(c.task.name)
	}
	p.rerankWaiting()
}
