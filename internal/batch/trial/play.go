package trial

import (
	"context"
	"fmt"
	"strings"

	"focus/agent"
	contexts "focus/context"
	"focus/parser"
	"focus/policy/render"
	"focus/policy/tokenizer"
	"focus/rollout"
)

// controlText returns a text with the added tokens of the tokenizer: first those that the chat
// template writes, and then others.
func controlText(added []tokenizer.AddedToken, writes func(marker string) bool) string {
	var used, others []string
	for _, a := range added {
		if writes(a.Content) {
			used = append(used, a.Content)
		} else {
			others = append(others, a.Content)
		}
	}
	// Some vocabularies have thousands of unused ones.
	used = append(used, others[:min(len(others), 64)]...)
	return "word " + strings.Join(used, " word ") + " word"
}

// game plays scripts with one model.
type game struct {
	chat    *render.Chat
	dialect parser.Parser
	// tools are those of each prompt: the dictionary, or none.
	tools []rollout.ToolSchema
	// thinking has the markers that the chat template writes around reasoning, if it has any.
	thinking parser.Reasoning
	evil     string
	trust    render.Trust
	control  map[rollout.TokenID]bool
	// stops removes stop tokens from a text, and markers removes all added tokens.
	stops, markers *strings.Replacer
	// added has the texts of the added tokens.
	added []string
	// ended has the finished rollouts, which rows writes.
	ended []rollout.State
	// leaks describes prompts in which text of a tool became control tokens.
	leaks []string
	// reasons says that the parser found reasoning in a reply.
	reasons bool
	// rewrites has the kinds of message after which earlier messages were changed.
	rewrites []Rewrite
}

// tokens prepares the texts of special tokens for the checks.
func (g *game) tokens(added []tokenizer.AddedToken) {
	g.evil, g.control = controlText(added, g.chat.Writes), map[rollout.TokenID]bool{}
	var ends, all []string
	for _, id := range g.chat.StopIDs() {
		ends = append(ends, g.text([]rollout.TokenID{id}), "")
	}
	for _, a := range added {
		g.control[a.ID] = a.Special
		all = append(all, a.Content, "")
		g.added = append(g.added, a.Content)
	}
	// The markers of reasoning may be ordinary text. checkOpened tests that they come in pairs.
	if open, closing, _ := g.chat.Reasoning(); open != closing {
		g.thinking = parser.Reasoning{Open: open, Close: closing}
		// They come first, because one can begin with a token, as "<|channel>thought" does.
		all = append([]string{open, "", closing, ""}, all...)
	}
	g.stops, g.markers = strings.NewReplacer(ends...), strings.NewReplacer(all...)
}

// dropRefusedTokens removes the tokens from the tool result of the scripts that the chat template refuses in any
// message, and returns them. DeepSeek-V4.1 does that with its token for pictures.
func (g *game) dropRefusedTokens() (refused []string) {
	refuses := func(text string) bool {
		_, err := g.chat.Prepare([]rollout.Message{rollout.User(text)}, g.tools)
		return err != nil
	}
	if !refuses(g.evil) {
		return nil
	}
	for _, token := range g.added {
		if strings.Contains(g.evil, token) && refuses("word "+token) {
			g.evil = strings.ReplaceAll(g.evil, token, "")
			refused = append(refused, token)
		}
	}
	return refused
}

func (g *game) play(ctx context.Context) []Game {
	parallel := g.parallel()
	var out []Game
	for _, s := range scripts(parallel) {
		out = append(out, g.one(ctx, s))
	}
	// The first script has one answer with reasoning. A job also reads one without it before it starts.
	if bad := g.actor(nil).model().Check(); bad != nil && len(out[0].Problems) == 0 {
		out[0].Problems = []string{bad.String()}
	}
	out = append(out, g.controlTokens(), g.cuts(ctx, parallel))
	out = append(out, g.considered(ctx)...)
	if len(g.ended) > 0 {
		out = append(out, g.rows())
	}
	return out
}

// parallel reports whether the model can write two tool calls in one reply.
func (g *game) parallel() bool {
	a := g.actor(nil)
	text, _, err := a.text(says("", "", call("owl"), call("missing")).Message, "")
	return err == nil && strings.Contains(text, "owl") && strings.Contains(text, "missing")
}

func (g *game) actor(lines []line) *actor {
	return &actor{Chat: g.chat, dialect: g.dialect, tools: g.tools, lines: lines}
}

// start starts the rollout of a script.
func (g *game) start(ctx context.Context, s script) (*actor, *agent.Agent, rollout.State, error) {
	allowance, manager := 0, contexts.Manager(contexts.AppendOnly{})
	if s.compacts {
		allowance = 2
		var err error
		manager, err = forgetful()
		if err != nil {
			return nil, nil, rollout.State{}, err
		}
	}
	environment, err := newDesk(g.tools, g.evil, allowance, s.rejects)
	if err != nil {
		return nil, nil, rollout.State{}, err
	}
	who := g.actor(s.lines)
	ag, err := agent.New(agent.Config{Policy: who, Env: environment, Parser: g.dialect, Context: manager, MaxSteps: s.steps, MaxTokens: 1 << 20, MaxParseFailures: -1})
	if err != nil {
		return nil, nil, rollout.State{}, err
	}
	state, err := ag.Start(ctx, rollout.Task{ID: rollout.TaskID(fmt.Sprintf("%s %d", s.name, len(g.ended)))}, "0")
	return who, ag, state, err
}

// one plays a script and checks each step.
func (g *game) one(ctx context.Context, s script) Game {
	out := Game{Name: s.name}
	problem := func(format string, args ...any) { out.Problems = append(out.Problems, fmt.Sprintf(format, args...)) }
	who, ag, state, err := g.start(ctx, s)
	if err != nil {
		problem("%v", err)
		return out
	}
	// Most later problems are only consequences of the first one.
	for !state.Done() && len(out.Problems) == 0 {
		next, err := ag.Advance(ctx, state)
		if err != nil {
			problem("%v", err)
			return out
		}
		if n := len(who.said); next.Len() > state.Len() && n > 0 {
			g.checkReply(who.said[n-1], reply(next), problem)
			g.checkPrompt(state, who.sent[n-1], problem)
			g.checkOpened(who.sent[n-1], problem)
			out.compare(g, next, who.sent[n-1])
			g.reasons = g.reasons || reply(next).Reasoning != ""
			g.recordRewrite(state, next, who.sent[n-1])
		}
		state = next
	}
	if len(out.Problems) > 0 {
		out.Problems = out.Problems[:1]
		return out
	}
	if state.Reason() != rollout.StopAnswered {
		why := state.Reason().Sentence()
		if state.Failure != nil {
			why += " " + state.Failure.Detail
		}
		problem("the conversation ended early: %s", why)
	}
	g.ended = append(g.ended, state)
	g.checkControls(ctx, s, who.sent)
	return out
}

// reply returns the last message of the policy.
func reply(s rollout.State) rollout.Message {
	for i := s.Messages.Len() - 1; i >= 0; i-- {
		if m := s.Messages.At(i); m.Role == rollout.RoleAssistant {
			return m
		}
	}
	return rollout.Message{}
}
