package rollout

// Conversation places a turn in a rollout that has several conversations, as when a program runs subagents.
type Conversation struct {
	// Plain says that the messages are the pieces of one text, which has no chat template.
	Plain bool `json:",omitempty"`
	// Number tells the conversations of one agent apart. A turn can continue the last earlier turn with
	// the same agent and number.
	Number int
	// Name is what the program calls the agent. Unlike [Turn].Agent, it is the same in each rollout, and the
	// main agent has one too.
	Name string `json:",omitempty"`
	// Messages is the conversation up to and including the reply of the turn. Tools are the tools that
	// its prompt showed.
	Messages List[Message]
	Tools    []ToolSchema
	// Shown is what the model has seen in place of Messages, after a context manager has rewritten the history of a
	// program. Otherwise it is empty. Rows have these messages, and rewards read the others.
	Shown List[Message] `json:"-"`
	// Unused is the [UnusedReason] why the reply is kept but not trained. It is empty for a trained reply.
	Unused string
	// Unfinished says that the agent was still at work when the rollout ended.
	Unfinished bool
	// Round orders the turns in time, from 1. Turns that were sampled at the same time have the same round. If Round is
	// 0, the turns are in the order of the log, each agent has one conversation, and only the replies of the main agent
	// count as not Aside.
	Round int `json:",omitempty"`
	// Thread identifies the conversation. All its turns have the same value, also across folds and training sequences.
	Thread int `json:",omitempty"`
	// Aside says that the reply has no [Reply].Number, so it cannot be named as a mistake. This holds for a subagent
	// without a name, for a side request such as for a title, and for a choice that the program did not take.
	Aside bool `json:",omitempty"`
}

// UnusedReason says why a reply of an agent program is not trained. Rows and the summary of a run show it.
type UnusedReason string

const (
	// UnusedUndelivered means that the program never got the reply.
	UnusedUndelivered UnusedReason = "undelivered"
	// UnusedSuperseded means that the agent program sent the same request again, and took the newer reply.
	UnusedSuperseded UnusedReason = "superseded"
	// UnusedUntrained means that the agent program used a model name with `train: false`, or that a context manager
	// wants its notes left out of training.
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
		// Each agent that is not trained numbers its conversations by itself, so the number alone is not unique.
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

// hadEffect reports whether the reply of the turn was used in the rollout. The reply of an opponent was used, although
// it is not trained.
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

// Beside reports whether two turns belong to different conversations, so that neither continues the other.
func (t *Turn) Beside(u *Turn) bool { return t.conversationKey() != u.conversationKey() }

// conversationKey is equal for exactly the turns of one conversation.
type conversationKey struct {
	agent, unused string
	number        int
}

func (t *Turn) conversationKey() conversationKey {
	key := conversationKey{agent: t.Agent, unused: t.Unused()}
	if t.Conversation != nil {
		key.number = t.Conversation.Number
	}
	return key
}

// Extends reports whether the turn is trained in one sequence with before, the previous turn of its conversation.
func (t *Turn) Extends(before *Turn) bool {
	// Turns share a training sequence only if the later prompt begins with exactly the ids that the model read and
	// wrote in the earlier turn. A template that drops the reasoning of old replies breaks this.
	return (before.Tag == t.Tag || t.InPlace) && t.Prefix().HasPrefix(before.Context)
}
