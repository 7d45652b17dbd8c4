package server

import (
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"focus/policy/scripted"
	"focus/rollout"
)

// stoppingAnswer answers like vLLM with the part of text that follows a prompt of one id. It ends at a stop
// string in the ids of this request.
func stoppingAnswer(a *asked, text string) answer {
	rest := text[len(a.Prompt)-1:]
	for n := range min(len(rest), a.MaxTokens) + 1 {
		if i := slices.IndexFunc(a.Stop, func(s string) bool { return strings.HasSuffix(rest[:n], s) }); i >= 0 {
			out := vllmAnswer(a, scripted.Encode(rest[:n])...)
			out.choice()["finish_reason"], out.choice()["stop_reason"] = "stop", a.Stop[i]
			return out
		}
	}
	return vllmAnswer(a, append(scripted.Encode(rest), scripted.IMEnd)...)
}

func TestAReplyEndsSoonAfterAStopString(t *testing.T) {
	const reply = "the first words of a reply</s>"
	text := reply + strings.Repeat(" and so on", 10)
	stopping := func(w http.ResponseWriter, a *asked) { writeJSON(w, stoppingAnswer(a, text)) }
	for _, c := range []struct {
		name     string
		stops    []string
		complete func(http.ResponseWriter, *asked)
		// sampled is the length of the reply, and requests is how many two such replies take.
		sampled, requests int
	}{
		{"the server stops", []string{"x", "</s>"}, stopping, len(reply), 2},
		{"it does not say why", []string{"</s>"}, func(w http.ResponseWriter, a *asked) {
			out := stoppingAnswer(a, text)
			delete(out.choice(), "stop_reason")
			writeJSON(w, out)
		}, len(reply), 2},
		{"it stops at a string that the ids do not have", []string{"</s>"}, func(w http.ResponseWriter, a *asked) {
			a.Stop = append(a.Stop, "first")
			stopping(w, a)
		}, len(reply), 4},
		{"it aborts within the string", []string{"</s>"}, func(w http.ResponseWriter, a *asked) {
			if len(a.Prompt) == 1 {
				writeJSON(w, aborted(a, scripted.Encode(strings.TrimSuffix(reply, "s>"))...))
				return
			}
			stopping(w, a)
		}, len(reply) - 2 + shortPart, 4},
		{"it refuses stop strings, and is asked for them once", []string{"</s>"}, func(w http.ResponseWriter, a *asked) {
			if len(a.Stop) > 0 {
				http.Error(w, `{"error":{"message":"stop strings are not supported on a --tokens-only server"}}`, http.StatusBadRequest)
				return
			}
			stopping(w, a)
		}, 2 * shortPart, 5},
		{"it takes only four", []string{"1", "2", "3", "4", "</s>"}, stopping, 2 * shortPart, 4},
	} {
		t.Run(c.name, func(t *testing.T) {
			s := newServer(t, answerOK)
			p := probed(t, s)
			before := len(s.requests())
			s.complete = c.complete
			sp := sampling(150)
			sp.StopStrings = c.stops
			for range 2 {
				got, err := p.Generate(t.Context(), prompt(1), sp)
				require.NoError(t, err)
				require.Equal(t, scripted.Encode(text[:c.sampled]), got.Tokens)
				require.Len(t, got.Logprobs, c.sampled)
				require.Equal(t, rollout.FinishStop, got.Finish)
				require.EqualValues(t, -1, got.Matched)
			}
			require.Len(t, s.requests()[before:], c.requests)
		})
	}
}

func TestAStopStringInTheTextOfTheStopIDIsThatID(t *testing.T) {
	s := newServer(t, answerOK)
	p := probed(t, s)
	s.complete = func(w http.ResponseWriter, a *asked) {
		out := vllmAnswer(a, 'a', scripted.IMEnd)
		out.choice()["stop_reason"] = "<"
		writeJSON(w, out)
	}
	sp := sampling(10)
	sp.StopStrings = []string{"<"}
	got, err := p.Generate(t.Context(), prompt(1), sp)
	require.NoError(t, err)
	require.Equal(t, scripted.IMEnd, got.Matched)
}
