package gateway

import (
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/stretchr/testify/require"
	"github.com/tidwall/gjson"
)

// respond sends a request of Responses to which the policy says a text, and returns the response.
func (r *rig) respond(s *Session, text string, input ...any) gjson.Result {
	r.Helper()
	r.willSay(text)
	status, answer := post(r.Context(), s, "/v1/responses", obj{"input": input, "tools": []obj{{"name": "f"}}})
	require.Equal(r, http.StatusOK, status, answer)
	return gjson.Parse(answer)
}

// playWithReferences plays three turns. It sends each item of a response back as refer returns it.
func (r *rig) playWithReferences(s *Session, refer func(item gjson.Result) any) {
	input := []any{user("go")}
	for _, text := range []string{"<think>\nhm\n</think>\nI add." + call(`{"a":1}`) + call(`{"a":2}`), call(`{"a":3}`), "done"} {
		var results []any
		for _, item := range r.respond(s, text, input...).Get("output").Array() {
			input = append(input, refer(item))
			if id := item.Get("call_id").Str; id != "" {
				results = append(results, obj{"type": "function_call_output", "call_id": id, "output": "ok"})
			}
		}
		input = append(input, results...)
	}
}

func byReference(item gjson.Result) any {
	return obj{"type": "item_reference", "id": item.Get("id").Str}
}

func TestAReferenceIsTheItemThatItNames(t *testing.T) {
	whole := open(t)
	whole.playWithReferences(whole.session, func(item gjson.Result) any { return item.Value() })
	want := whole.end()
	for _, c := range []struct {
		name  string
		refer func(gjson.Result) any
	}{
		{"item_reference", byReference},
		{"only an id", func(item gjson.Result) any { return obj{"id": item.Get("id").Str} }},
		{"a null type", func(item gjson.Result) any { return obj{"id": item.Get("id").Str, "type": nil} }},
	} {
		t.Run(c.name, func(t *testing.T) {
			r := open(t)
			r.playWithReferences(r.session, c.refer)
			got := r.end()
			require.Equal(t, []row{mainRow(3)}, got.rows())
			require.Equal(t, want.samples[0].TokenIDs, got.samples[0].TokenIDs)
			require.Equal(t, want.Counts, got.Counts)
		})
	}
}

func TestABranchResolvesTheReferencesOfItsReplay(t *testing.T) {
	r := open(t)
	run := func(s *Session) { r.playWithReferences(s, byReference) }
	parent, record := r.playAt("0", Past{}, run)
	branch, _ := r.playAt("1", pastOf(parent, record, 2), run)
	require.EqualValues(t, 3+1, r.policy.Calls())
	require.Len(t, rowsOfBranch(t, parent, branch, 2), 1)
}

func TestOnlyItsSessionKnowsAResponse(t *testing.T) {
	r := open(t)
	response := r.respond(r.session, "hello", user("go"))
	get := func(s *Session) (int, string) {
		w := httptest.NewRecorder()
		req := httptest.NewRequest(http.MethodGet, "/v1/responses/"+response.Get("id").Str, nil)
		req.Header.Set("X-Api-Key", s.Key())
		r.gateway.route(w, req, "")
		return w.Code, w.Body.String()
	}
	_, again := get(r.session)
	require.Equal(t, response.Raw, again)

	other := r.newSession("other")
	status, _ := get(other)
	require.Equal(t, http.StatusNotFound, status)
	require.NotNil(t, other.life.stopCauses().unscoredRefusal, "the rollout gets no reward")
	status, answer := post(t.Context(), other, "/v1/responses", obj{"input": []any{byReference(response.Get("output.0"))}})
	require.Equal(t, http.StatusBadRequest, status)
	require.Contains(t, answer, "names no item of this rollout")
}

func TestACountOfTokensHasThePreviousResponse(t *testing.T) {
	r := open(t)
	request := obj{"previous_response_id": r.respond(r.session, "a long answer", user("go")).Get("id").Str, "input": "on"}
	counted := r.answer(r.session, responsesPath+"/input_tokens", request).Get("input_tokens").Int()
	require.Equal(t, r.answer(r.session, responsesPath, request).Get("usage.input_tokens").Int(), counted)
}

func TestAReferenceToACutReplyIsAPrefillLikeTheItem(t *testing.T) {
	r := open(t)
	r.willSay("abcdef")
	cut := r.answer(r.session, responsesPath, obj{"input": "go", "max_output_tokens": 3})
	r.willSay("def")
	r.answer(r.session, responsesPath, obj{"input": []any{user("go"), byReference(cut.Get("output.0"))}})
	require.Equal(t, "abcdef", r.end().answer())
}
