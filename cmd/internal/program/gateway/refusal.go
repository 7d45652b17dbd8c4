package gateway

import (
	"cmp"
	"errors"
	"net/http"
	"slices"
	"strings"

	"focus/cmd/internal/program/gateway/wire"
	"focus/policy"
	"focus/rollout"
)

// asRefusal turns an error into the form in which a program gets it. An error of unknown kind becomes a bad request.
func asRefusal(err error) *wire.Error {
	if refusal, ok := errors.AsType[*wire.Error](err); ok {
		return refusal
	}
	refusal := wire.Errorf(wire.BadRequest, "%v", err)
	if _, ok := errors.AsType[*policy.TemplateError](err); ok {
		refusal.Name = "chat_template"
	}
	return refusal
}

// promptRefusal returns the error for a turn whose prompt cannot be rendered or is too long. Its cause says whether
// the rollout is scored.
func (m *Model) promptRefusal(t *turn, err error) *wire.Error {
	refusal := asRefusal(err)
	if name := t.req.Shortening; name != "" && refusal.Cause == wire.ContextFull {
		// The program has left it to the API to make room, so it would not have ended here.
		return wire.Unsupported(name, "the prompt does not fit the window, and focus does not shorten it: let the program compact")
	}
	_, isTemplate := errors.AsType[*policy.TemplateError](err)
	if isTemplate && m.repliesBreakTemplate(t.promptEnd().modelHistory.AppendTo(nil), t.req.Tools) {
		return wire.Errorf(wire.BadReply, "%v", err)
	}
	return refusal
}

// repliesBreakTemplate reports whether the chat template refuses a history, and would take it if the model had
// written something else. The template of gpt-oss refuses a reply with the name of a channel in its text. That of
// Gemma refuses two user messages in a row, whatever the model says.
func (m *Model) repliesBreakTemplate(history []rollout.Message, tools []rollout.ToolSchema) bool {
	if _, err := m.policy.Prepare(history, tools); err == nil {
		return false
	}
	plain := slices.Clone(history)
	for i, message := range history {
		if message.Sampled == nil {
			continue
		}
		plain[i] = rollout.Assistant("Yes.")
		for _, call := range message.ToolCalls {
			call.Arguments = []byte("{}")
			plain[i].ToolCalls = append(plain[i].ToolCalls, call)
			plain[i].Content = ""
		}
	}
	_, err := m.policy.Prepare(plain, tools)
	return err == nil
}

// refuseRoute answers a request for a route that focus does not have.
func (s *Session) refuseRoute(w http.ResponseWriter, r *http.Request, api wire.API) {
	refusal := wire.NoRoute(r.Method, strings.TrimPrefix(r.URL.Path, s.Path()))
	if wire.IsProbe(r) || slices.Contains(s.model.ignoredFields, refusal.Name) {
		api.WriteError(w, refusal)
		return
	}
	api.WriteError(w, s.scheduler.refuse(refusal))
}

// refuseKey answers a request with a wrong API key. If the request went to the address of a session, the program has a
// second client with a key of its own, as for a judge. That rollout gets no reward.
func (g *Gateway) refuseKey(w http.ResponseWriter, r *http.Request, api wire.API, onlyID string) {
	refusal := wire.Errorf(wire.WrongKey, "this is not the key of the rollout: use the key that came with the address")
	refusal.Name = "api_key"
	idInPath, _, _ := strings.Cut(strings.TrimPrefix(r.URL.Path, sessionPathPrefix), "/")
	if found, open := g.sessions.Load(cmp.Or(onlyID, idInPath)); open && !wire.IsProbe(r) {
		_ = found.(*Session).scheduler.refuse(refusal) // a client without the key learns nothing about the session
	}
	api.WriteError(w, refusal)
}
