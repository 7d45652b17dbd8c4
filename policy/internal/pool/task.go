package pool

// maxHeadStart limits the priority that a new conversation of an old task has over a new task. Its unit is the usual
// length of a conversation.
const maxHeadStart = 8

// task has what the pool knows about the conversations of one task, above all their lengths.
type task struct {
	name string
	// live counts the task's conversations that have not ended. ended counts the ones that have ended with a reply, and
	// endedLength is the sum of their lengths.
	live, ended int
	endedLength float64
	// longest is the length of the task's longest conversation so far. lastEpoch is the mean length of its
	// conversations in its last epoch, or 0.
	longest, lastEpoch float64
	// salt is the hash of the task's name, and row is the hash of the name that the task has in every epoch. Each is 0
	// if that name is empty.
	salt, row uint64
	// began is the value of [lengths].clock when the task began.
	began float64
	// firstPrompt is the length of the task's first prompt, and branched says that a conversation began with a longer
	// prompt.
	firstPrompt int
	branched    bool
}

// tasks has the tasks by their names. A task without conversations stays for a while, because its tree may go on.
type tasks struct {
	// active has the tasks that have a conversation. The other tasks are in resting, and later in fading, before they
	// are forgotten.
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

// rest moves a task whose last conversation has ended to the resting tasks, and may forget older resting tasks.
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

// leave removes a conversation that has ended from its task, and records its length.
func (p *Pool[S]) leave(c *Conversation[S]) {
	c.recordLength()
	c.task.live--
	if c.task.live == 0 && c.task.name != "" {
		p.tasks.rest(c.task.name)
	}
	p.rerankWaiting()
}
