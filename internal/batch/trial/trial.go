package trial

import (
	"context"
	"slices"
	"strings"

	"focus/parser"
	"focus/policy"
	"focus/policy/render"
	"focus/policy/tokenizer"
	"focus/rollout"
)

// Model is what writes a model's prompts and reads its replies.
type Model struct {
	Chat   *render.Chat
	Parser parser.Parser
	// Added are the added tokens of the tokenizer, and Trust says whether a message can have them.
	Added []tokenizer.AddedToken
	Trust render.Trust
}

// Result is what [Model.Play] has found.
type Result struct {
	Games    []Game
	Rewrites []Rewrite
	// RefusedTokens are the added tokens that the chat template refuses in a message.
	RefusedTokens []string
}

// Game is one conversation that was played.
type Game struct {
	Name string `json:"name"`
	// Problems has what went wrong. It is empty if nothing did.
	Problems []string `json:"problems,omitempty"`
	// NotChecked says why the conversation was not played. It is empty if it was.
	NotChecked string `json:"not_checked,omitempty"`
	// Differences names the differences between a prompt and a new rendering of the
	// conversation.
	Differences []string `json:"differences,omitempty"`
}

// Rewrite is a kind of message after which the chat template changes earlier messages. A new
// training row then starts.
type Rewrite struct {
	// After is "a user message" or "a tool result".
	After string `json:"after"`
	// Forgets says that the reasoning of earlier replies is left out.
	Forgets bool `json:"forgets_reasoning"`
	// Plain says that this only happens if a model with reasoning gave a reply without it.
	Plain bool `json:"only_without_reasoning"`
}

// When names the message after which this happens, and says whether reasoning is lost.
func (r Rewrite) When() string {
	when := r.After
	if r.Plain {
		when += " that follows a reply without reasoning"
	}
	if r.Forgets {
		when += " (earlier reasoning is left out)"
	}
	return when
}

// FirstProblem returns the first problem of some games, or an empty text.
func FirstProblem(games []Game) string {
	for _, g := range games {
		if len(g.Problems) > 0 {
			return g.Name + ": " + g.Problems[0]
		}
	}
	return ""
}

func (m Model) newGame(tools ...rollout.ToolSchema) *game {
	g := &game{chat: m.Chat, dialect: m.Parser, trust: m.Trust, tools: tools}
	g.tokens(m.Added)
	return g
}

// WriteCall returns an error if the chat template cannot write a tool call.
func (m Model) WriteCall() error {
	_, _, err := m.actorWithTools().text(says("", "", call("owl")).Message, "")
	return err
}

// Play plays all conversations.
func (m Model) Play(ctx context.Context) Result {
	g := m.newGame(policy.LookUp)
	r := Result{RefusedTokens: g.dropRefusedTokens()}
	r.Games = g.play(ctx)
	r.Rewrites = g.rewrites
	for i := range r.Rewrites {
		r.Rewrites[i].Plain = r.Rewrites[i].Plain && g.reasons
	}
	return r
}

// Check returns the first problem that a job with these tools can meet, or an empty text. It leaves out the truncated
// replies and the rows, which take most of the time of [Model.Play] and do not test the chat template.
func Check(ctx context.Context, chat *render.Chat, p parser.Parser, tools []rollout.ToolSchema) string {
	m := Model{Parser: p}
	m.Chat, m.Added, m.Trust = render.ForTrial(chat)
	if m.Chat == nil {
		return "" // the built-in ChatML has its own tests
	}
	if len(tools) == 0 || !m.showsCalls() {
		return m.checkWithoutCalls(ctx)
	}
	var games []Game
	g := m.newGame(policy.LookUp)
	g.dropRefusedTokens()
	for _, s := range scripts(g.parallel()) {
		games = append(games, g.one(ctx, s))
	}
	games = append(games, g.controlTokens())
	return FirstProblem(append(games, g.considered(ctx)...))
}

func (m Model) checkWithoutCalls(ctx context.Context) string {
	var games []Game
	g := m.newGame()
	for _, s := range slices.DeleteFunc(scripts(false), script.hasCalls) {
		games = append(games, g.one(ctx, s))
	}
	// Some templates do not show how the model writes a plain answer, such as Llama Guard's, and yet serve a job of one
	// turn. A response template is evidence that the answers do have markers.
	if spec, _ := m.Chat.ResponseTemplate(); spec == "" && len(games[0].Problems) > 0 {
		return ""
	}
	return FirstProblem(games)
}

// showsCalls reports whether a script can write a call as the job's model does. It cannot if the chat template writes
// none, or if the job's own prompts teach another form, as they may with `tools: prompt`.
func (m Model) showsCalls() bool {
	who := m.actorWithTools()
	w, err := m.Chat.Sample([]rollout.Message{rollout.User("What is this?"), says("", "", call("owl")).Message}, who.tools)
	if err != nil {
		return true // the first conversation reports it
	}
	isRead := len(who.read(w.Text, w.End, "").Message.ToolCalls) > 0
	return isRead || !w.Guessed && strings.Contains(w.Prompt, policy.LookUp.Name)
}

func (m Model) actorWithTools() *actor {
	return &actor{Chat: m.Chat, dialect: m.Parser, tools: []rollout.ToolSchema{policy.LookUp}}
}
