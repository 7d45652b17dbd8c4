package private

import (
	"focus/internal/callid"
	"focus/rollout"
)

// Question is what a method in Python adds to a question. contexts.Question and contexts.Derivation embed it, and
// [QuestionOf] is the only way to it. The pointer keeps a Derivation comparable.
type Question struct{ facts *QuestionFacts }

// QuestionFacts are the values of a [Question].
type QuestionFacts struct {
	// Begin is the given beginning of the reply, and Stop has the texts that end it.
	Begin string
	Stop  []string
	// BeginsAnswer says that Begin stands after the reasoning, which is then empty.
	BeginsAnswer bool
	// Apart says that the question has a conversation of its own, which all earlier turns belong to. Its prompt
	// shows Tools, if there are any.
	Apart bool
	Tools []rollout.ToolSchema
	// Skipped counts the turns that come before the question, and are not among its earlier ones. They move its seed.
	Skipped int
	// Spent counts the ids that it cannot use, besides those of the rollout and of its earlier turns.
	Spent int
	// Calls knows the ids that the calls of the rollout have.
	Calls callid.Counter
}

func (q *Question) questionFacts() *QuestionFacts {
	if q.facts == nil {
		q.facts = &QuestionFacts{}
	}
	return q.facts
}

// QuestionOf returns the facts in a value that embeds a [Question].
func QuestionOf(q interface{ questionFacts() *QuestionFacts }) *QuestionFacts {
	return q.questionFacts()
}

// QuestionTokens returns the default limit of a reply to a question. The window is 0 if it is unknown.
func QuestionTokens(window int) int {
	const most = 2048
	if window/4 == 0 {
		return most
	}
	return min(most, window/4)
}

// Asked has what the questions of a manager have done in one step. That stays, also if the manager then refuses
// the call or the notes, and so returns no rollout.
type Asked struct {
	// Spent counts the ids that a tool's questions cannot use: those of the reply that calls it, and a reserve.
	Spent int
	// EnvIsClosed says that the rollout has used its last step, so the tools of the task run no more.
	EnvIsClosed bool
	// Turns has their turns, in order.
	Turns []*rollout.Turn
	// SubAgents has the stop reason of each sub-agent among them.
	SubAgents []rollout.StopReason
	// Env and Workspace are the session after their calls, if HasActed.
	HasActed  bool
	Env       any
	Workspace rollout.Workspace
	// HasEnded says that the last of the turns ends the rollout.
	HasEnded bool
}

// Only a nested question has these stop reasons. It was not asked, because there were too many, or it was too deep.
const (
	StopMaxQuestions rollout.StopReason = "max_questions"
	StopMaxDepth     rollout.StopReason = "max_depth"
)

const askedKey = "focus.asked"

// WithAsked returns the state that the agent gives to a manager for one call.
func WithAsked(s *rollout.State, asked *Asked) rollout.State {
	return s.WithContextData(askedKey, asked)
}

// WithoutAsked returns a state that branches can share.
func WithoutAsked(s *rollout.State) rollout.State {
	return s.WithContextData(askedKey, nil)
}

// AskedIn returns that of [WithAsked]. In a rehearsal it returns a new one.
func AskedIn(s *rollout.State) *Asked {
	if asked, ok := s.ContextData(askedKey).(*Asked); ok {
		return asked
	}
	return &Asked{}
}
