package rollout

// Conversation places a turn in a rollout that has several conversations, such as those of subagents.
type Conversation struct {
	// Plain says that the messages are the pieces of one text, which has no chat template.
	Plain bool `json:",omitempty"`
	// Number tells the conversations of one agent apart. A turn can continue the last earlier turn with
	// the same agent and number.
	Number int
	// Name is what the program calls the agent. Unlike [Turn].Agent, it is the same in each rollout, and the
	// main agent has one too.
	Name string `json:",omitempty"`
	// Messages ends with the reply of the turn. Tools are those of its prompt.
	Messages List[Message]
	Tools    []ToolSchema
	// Unused says why nothing depends on the reply. Such a turn is kept, but not trained. It is an [UnusedReason].
	Unused string
	// Unfinished says that the agent was still at work when the rollout ended.
	Unfinished bool
	// Round orders the turns in time, from 1. Turns that were under way together have the same. If it is 0, the
	// order is that of the log, each agent has one conversation, and all but the main one are aside.
	Round int `json:",omitempty"`
	// Thread is the same for all turns of one conversation, also across its folds and rows.
	Thread int `json:",omitempty"`
	// Aside says that the reply has no [Reply].Number. It is that of a subagent without a name, of a side
	// request such as for a title, or a choice that the program did not take.
	Aside bool `json:",omitempty"`
}

// UnusedReason says why a reply of an agent program is not trained. Rows and the summary of a run show it.
type UnusedReason string

const (
	// UnusedUndelivered means that the program never got the reply.
	UnusedUndelivered UnusedReason = "undelivered"
	// UnusedSuperseded means that the program asked the same again, and took the new reply.
	UnusedSuperseded UnusedReason = "superseded"
	// UnusedUntrained means that the program asked under a model name with `train: false`, or that a context
	// manager wants the notes left out.
	UnusedUntrained UnusedReason = "untrained"
)

// threadID tells the conversations of an [Episode] apart.
type threadID struct {
	agent  string
	thread int
}

func (t *Turn) threadID() threadID {
	switch c := t.Conversation; {
	case c == nil:
		return threadID{agent: t.Agent}
	case c.Thread == 0 || c.Unused != "":
		// Each agent that is not trained numbers its threads by itself.
		return threadID{t.Agent, c.Thread}
	default:
		return threadID{thread: c.Thread}
	}
}

func (t *Turn) round() int {
	if t.Conversation == nil {
		return 0
	}
	return t.Conversation.Round
}

// isNumbered reports whether the reply of a turn can be named as a mistake.
func (t *Turn) isNumbered() bool {
	if t.round() == 0 {
		return t.IsReply() || t.Kind() == SubAgentAction
	}
	return t.Tag == TagTask && t.Unused() == "" && !t.Conversation.Aside
}

// hadEffect reports whether a program has used the reply. That of an opponent has, although it is not trained.
func (t *Turn) hadEffect() bool {
	return t.Unused() == "" || UnusedReason(t.Unused()) == UnusedUntrained
}

// Unused returns why the turn is not trained, or an empty string.
func (t *Turn) Unused() string {
	if t.Conversation == nil {
		return ""
	}
	return t.Conversation.Unused
}

// Main reports whether the main agent took the turn and used its reply.
func (t *Turn) Main() bool { return t.Agent == "" && t.Unused() == "" }

// Beside reports whether t and u are of different conversations, so that neither continues the other.
func (t *Turn) Beside(u *Turn) bool {
	return t.Agent != u.Agent || t.number() != u.number() || t.Unused() != u.Unused()
}

func (t *Turn) number() int {
	if t.Conversation == nil {
		return 0
	}
	return t.Conversation.Number
}

// Extends reports whether t is in one region with before, the last earlier turn of its conversation.
func (t *Turn) Extends(before *Turn) bool {
	// A region is trained as one sequence. So the prompt of t must begin with the very ids that the
	// model read and wrote before. A template that drops the reasoning of old replies breaks this.
	return (before.Tag == t.Tag || t.InPlace) && t.Prefix().HasPrefix(before.Context)
}
