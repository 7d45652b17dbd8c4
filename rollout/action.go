package rollout

// ActionKind names a kind of action.
type ActionKind string

const (
	// ActionText is a plain reply.
	ActionText ActionKind = "text"
	// ActionToolCalls is a reply with at least one call.
	ActionToolCalls ActionKind = "tool_calls"
	// ActionTokenChunk is a segment of a reply that is sampled in several
	// requests.
	ActionTokenChunk ActionKind = "token_chunk"
	// ActionInvalid is a failed attempt at a tool call. Nothing of it runs.
	ActionInvalid ActionKind = "invalid"
)

// Action is what a reply asks the environment to do.
type Action interface{ Kind() ActionKind }

// Text is a reply without tool calls.
type Text struct {
	Content string
	// Chosen is the text that the environment has asked for in place of Content, or nil.
	Chosen *string `json:",omitempty"`
}

// Calls are tool calls, in the order of the reply.
type Calls struct {
	Calls   []ToolCall
	Content string
}

// TokenChunk is one segment of a reply. Final marks the last segment. Reply is then
// the answer of the whole reply without its reasoning, otherwise the text of this
// segment.
type TokenChunk struct {
	Tokens []TokenID
	Reply  string
	Final  bool
	// Reasoning is the text of the think block, which the agent takes out of a final Reply.
	Reasoning string
	// Chosen is the text that the environment has asked for in place of a final Reply, or nil.
	Chosen *string `json:",omitempty"`
}

// Invalid is a reply that the parser refused. Feedback tells the model what was
// wrong. Nothing of the reply runs.
type Invalid struct {
	Status   ParseStatus
	Feedback string
}

func (Text) Kind() ActionKind       { return ActionText }
func (Calls) Kind() ActionKind      { return ActionToolCalls }
func (TokenChunk) Kind() ActionKind { return ActionTokenChunk }
func (Invalid) Kind() ActionKind    { return ActionInvalid }

// ParseStatus says how a parser read a reply.
type ParseStatus string

const (
	// ParseOK: the reply has at least one call, and every attempt is complete and
	// valid. A lenient parser also returns it when only some of the attempts are.
	ParseOK ParseStatus = "ok"
	// ParseNone: the reply neither has a call nor attempts one.
	ParseNone ParseStatus = "none"
	// ParseMalformed: an attempt breaks the grammar, or can be read in two ways.
	ParseMalformed ParseStatus = "malformed"
	// ParseTruncated: the reply ends inside an attempt that was valid so far.
	ParseTruncated ParseStatus = "truncated"
)

// Span is a half-open range of token positions within the sampled ids.
type Span struct{ Start, End int }

// Attempt is one try at a tool call. It is kept whether or not the call ran.
type Attempt struct {
	Status ParseStatus
	Call   ToolCall
	Span   Span
	Reason string
	// Accepted names the mistakes that the parser was configured to accept in
	// this call. It is empty when the call has none.
	Accepted []Leniency
}

// Leniency names a kind of mistake that a parser can be configured to accept;
// see package parser.
type Leniency string
