package render

import (
	"errors"
	"fmt"
	"strconv"
	"strings"

	"focus/policy"
	"focus/policy/render/internal/jinja"
	"focus/rollout"
)

// limits are the things that a chat template refuses or leaves out. They are found once,
// when the template is loaded, by rendering short conversations. [Template.adapt] changes
// each conversation so that it stays within the limits.
type limits struct {
	// noSystem: the template refuses a system message or does not show it.
	noSystem bool
	// noUserTwice: it refuses two user messages in a row.
	noUserTwice bool
	// noUserAfterResult: it refuses a user message right after a tool result.
	noUserAfterResult bool
	// empty and emptyBesideCalls are the content for replies without content, if the
	// template refuses those.
	empty, emptyBesideCalls string
	// calls is how many tool calls of one message the template shows, at most two.
	calls int
	// noWordsBesideCalls: it refuses a message with both a call and text.
	// noBothBesideCalls: it refuses one with a call, text and reasoning.
	noWordsBesideCalls, noBothBesideCalls bool
	// argumentsAsText: it expects arguments as JSON text, not as an object.
	argumentsAsText bool
	// parts: it expects content as a list of parts.
	parts bool
	// noTools is the value of tools when there are none. Some templates raise an error
	// unless it is an empty list.
	noTools jinja.Value
	// ids is the form that call ids must have.
	ids idForm
	// tools is true if the template shows the descriptions of tools.
	tools bool
	// results is true if it shows tool results. strayResults is true if it also shows
	// them after a reply whose calls are written as text.
	results, strayResults bool
	// refusal is the error of the template for tools, tool calls or tool results; nil if
	// there is none.
	refusal error
	// reasoning is true if it shows the reasoning of the last reply.
	reasoning bool
}

// joinsUserTo reports whether the template refuses a user message after a message with this role.
func (l *limits) joinsUserTo(role rollout.Role) bool {
	return role == rollout.RoleUser && l.noUserTwice || role == rollout.RoleTool && l.noUserAfterResult
}

// idForm is a form of call ids.
type idForm int

const (
	// anyID: the template accepts every id, or does not show ids.
	anyID idForm = iota
	// shortID: nine letters and digits.
	shortID
	// namedID: functions.NAME:N, where N is the number of the call in the conversation.
	// The template reads the name of the tool from the id, or shows only the id with the
	// result.
	namedID
)

// The words in the short conversations. No word is part of another one.
const (
	saidSystem = "quartz"
	saidUser   = "zebra"
	saidMore   = "walnut"
	saidReply  = "fjord"
	saidThink  = "plinth"
	saidFirst  = "gazelle"
	saidSecond = "cobalt"
	saidResult = "juniper"
	saidAgain  = "saffron"
)

func asks(reasoning, content string, calls ...rollout.ToolCall) rollout.Message {
	return rollout.Message{Role: rollout.RoleAssistant, Reasoning: reasoning, Content: content, ToolCalls: calls}
}

// prober renders short conversations to find out what a template does. It is used only
// while the template is loaded.
type prober struct {
	*Template
	// tools is the value of tools in conversations with calls.
	tools jinja.Value
	// asksDate is true if the template asked for the date and there was none.
	asksDate bool
	// limitErr is the error of a template that reached a limit of the engine. No more
	// conversations are tried then, because each would take as long.
	limitErr error
}

func (p *prober) render(messages []jinja.Value, tools jinja.Value, next jinja.Bool) (jinja.Output, error) {
	if p.limitErr != nil {
		return jinja.Output{}, p.limitErr
	}
	out, err := p.Template.render(messages, tools, next)
	p.asksDate = p.asksDate || errors.Is(err, ErrDate)
	if _, ok := errors.AsType[*jinja.LimitError](err); ok {
		p.limitErr = err
	}
	return out, err
}

// findLimits sets the limits. It tries content as text first, and then as a list of
// parts.
func (p *prober) findLimits() {
	plays := p.findLimitsOf(false)
	if asText, tools := p.limits, p.tools; !plays || asText.calls == 0 {
		playsParts := p.findLimitsOf(true)
		if !playsParts || plays && p.limits.calls == 0 {
			p.limits, p.tools = asText, tools
		}
		plays = plays || playsParts
	}
	if l := p.limits; !plays {
		// The template refuses every conversation, so its limits are unknown.
		p.limits = limits{noTools: l.noTools, tools: l.tools, results: l.results, refusal: l.refusal}
	}
}

// findLimitsOf finds the limits for one form of content. It reports whether the template
// renders a single user message.
func (p *prober) findLimitsOf(parts bool) (plays bool) {
	p.limits = limits{parts: parts, noTools: jinja.None}
	l := &p.limits
	user, tool := rollout.User(saidUser), []rollout.ToolSchema{policy.LookUp}
	takes := func(words string, messages ...rollout.Message) bool {
		text, err := p.try(messages, l.noTools)
		return err == nil && showsAll(text, words)
	}
	if plays = takes(saidUser, user); !plays {
		if l.noTools = jinja.NewList(); !takes(saidUser, user) {
			l.noTools = jinja.None
		}
		plays = l.noTools != jinja.None
	}
	p.tools, _ = declared(tool)
	text, err := p.try([]rollout.Message{user}, p.tools)
	l.tools, l.refusal = err == nil && strings.Contains(text, policy.LookUp.Name), err
	if err != nil {
		p.tools = l.noTools // calls may still be rendered
	}
	l.noSystem = !takes(saidSystem+" "+saidUser, rollout.System(saidSystem), user)
	l.noUserTwice = !takes(saidUser+" "+saidMore, user, rollout.User(saidMore))
	l.empty = firstTaken(func(content string) bool {
		return takes(saidUser+" "+saidMore, user, asks("", content), rollout.User(saidMore))
	})
	l.reasoning = p.showsReasoning()

	p.findCallForm()
	loop := func(words string, reply rollout.Message, after ...rollout.Message) bool {
		text, err := p.try(append([]rollout.Message{user, reply}, after...), p.tools)
		return err == nil && showsAll(text, words)
	}
	first, second := p.call(0, saidFirst), p.call(1, saidSecond)
	results := []rollout.Message{rollout.ToolResult(first, saidResult), rollout.ToolResult(second, saidAgain)}
	reply := asks("", l.emptyBesideCalls, first)
	l.strayResults = loop(saidResult, asks("", saidReply), results[0])
	if l.calls == 0 {
		// The calls are part of the text. The template may still show results.
		reply = asks("", saidReply)
	}
	l.results = loop(saidResult, reply, results[0])
	l.noUserAfterResult = l.results && !loop(saidResult+" "+saidMore, reply, results[0], rollout.User(saidMore))
	if l.calls == 0 {
		return plays
	}
	if loop(saidFirst+" "+saidSecond+" "+saidResult+" "+saidAgain, asks("", l.emptyBesideCalls, first, second), results...) {
		l.calls = 2
	}
	l.noWordsBesideCalls = !loop(saidFirst, asks("", saidReply, first), results[0])
	l.noBothBesideCalls = !loop(saidFirst, asks(saidThink, saidReply, first), results[0])
	return plays
}

// firstTaken returns the first text that the template accepts as the content of an empty
// message; "" if there is none.
func firstTaken(takes func(content string) bool) string {
	for _, content := range []string{"", " ", "-"} {
		if takes(content) {
			return content
		}
	}
	return ""
}

// findCallForm finds a form of arguments and ids with which the template shows a call and
// its result. If there is none, l.calls stays 0.
func (p *prober) findCallForm() {
	l := &p.limits
	for _, l.argumentsAsText = range []bool{false, true} {
		for _, l.ids = range []idForm{anyID, shortID, namedID} {
			asked := p.call(0, saidFirst)
			var text string
			takes := func(content string) bool {
				var err error
				text, err = p.try([]rollout.Message{rollout.User(saidUser), asks("", content, asked), rollout.ToolResult(asked, saidResult)}, p.tools)
				if l.refusal == nil {
					l.refusal = err
				}
				// A template that prints the object in Python's form expects text.
				return err == nil && showsAll(text, saidFirst+" "+saidResult) && !strings.Contains(text, "{'word': '")
			}
			l.emptyBesideCalls = firstTaken(takes)
			if !takes(l.emptyBesideCalls) {
				continue
			}
			_, call, _ := strings.Cut(text, saidUser)
			call, _, _ = strings.Cut(call, saidFirst)
			if !strings.Contains(call, policy.LookUp.Name) || l.ids != namedID && strings.Contains(call, "functions."+policy.LookUp.Name+":") {
				continue // the name is in the id, or the template writes such ids itself
			}
			l.calls, l.refusal = 1, nil
			return
		}
	}
	l.argumentsAsText, l.ids, l.emptyBesideCalls = false, anyID, ""
}

// call returns the n-th call of a short conversation.
func (p *prober) call(n int, word string) rollout.ToolCall {
	return rollout.ToolCall{ID: p.limits.ids.make(policy.LookUp.Name, n), Name: policy.LookUp.Name, Arguments: fmt.Appendf(nil, `{"word": %q}`, word)}
}

// make returns the id of the n-th call of a conversation.
func (f idForm) make(tool string, n int) string {
	switch f {
	case shortID:
		return "call" + strconv.Itoa(100_000 + n%100_000)[1:]
	case namedID:
		return "functions." + tool + ":" + strconv.Itoa(n)
	}
	return "call_" + strconv.Itoa(n)
}

// takes reports whether an id has this form.
func (f idForm) takes(tool, id string) bool {
	switch f {
	case shortID:
		return len(id) == 9 && !strings.ContainsFunc(id, func(r rune) bool {
			return !(r >= '0' && r <= '9' || r >= 'a' && r <= 'z' || r >= 'A' && r <= 'Z')
		})
	case namedID:
		return strings.HasPrefix(id, "functions."+tool+":")
	}
	return id != ""
}

// showsReasoning reports whether the template shows the reasoning of the last reply.
func (p *prober) showsReasoning() bool {
	out, err := p.render(p.values([]adapted{{rollout.User(saidUser), 0}, {asks(saidThink, saidReply), 1}}), p.limits.noTools, false)
	return err == nil && strings.Contains(out.Text, saidThink)
}

func showsAll(text, words string) bool {
	for w := range strings.FieldsSeq(words) {
		if !strings.Contains(text, w) {
			return false
		}
	}
	return true
}

// try renders messages without changes, and the prompt for the next reply.
func (p *prober) try(messages []rollout.Message, tools jinja.Value) (string, error) {
	all := make([]adapted, len(messages))
	for i, m := range messages {
		all[i] = adapted{m, i}
	}
	out, err := p.render(p.values(all), tools, true)
	return out.Text, err
}

// sentences returns what the template refuses and what focus does about it.
func (l limits) sentences() []string {
	var out []string
	say := func(is bool, s string) {
		if is {
			out = append(out, s)
		}
	}
	say(l.noSystem, "It refuses system messages, so their text is added to the first user message.")
	say(l.noUserTwice, "It refuses two user messages in a row, so they are joined.")
	say(l.noUserAfterResult, "It refuses a user message after a tool result, so the text is added to the result.")
	say(l.calls == 1, "It shows only one tool call per message, so each further call gets a message of its own, followed by its result.")
	say(l.noWordsBesideCalls, "It refuses a message with text and a tool call, so the text is left out when the history is rendered again.")
	say(l.noBothBesideCalls, "It refuses a message with text, reasoning and a tool call, so the reasoning is left out when the history is rendered again.")
	say(l.argumentsAsText, "It expects the arguments of a call as JSON text.")
	say(l.parts, "It expects the content of a message as a list of parts.")
	say(l.ids == shortID, "It accepts only call ids of nine letters and digits, so other ids are replaced.")
	say(l.ids == namedID, "It accepts only call ids with the name of the tool, such as functions.NAME:0, so other ids are replaced.")
	return out
}
