package server

import (
	"testing"

	"github.com/stretchr/testify/require"

	"focus/policy"
	"focus/policy/internal/dialect"
	"focus/policy/policytest"
	"focus/policy/scripted"
	"focus/rollout"
)

// TestDialects is the conformance suite of dialects.
func TestDialects(t *testing.T) {
	for _, d := range dialect.All() {
		w := wires()[d.Name]
		t.Run(d.Name, func(t *testing.T) {
			p := w.serve(t, func(*sampled) {})
			require.Equal(t, d.Name, p.Capabilities().Dialect)
			policytest.Run(t, func(*testing.T) policy.Policy { return repeatable{p} })
			t.Run("a reply that ends early is continued", w.continues)
			t.Run("a stop id in last place is a stop", w.stopsLast)
			t.Run("wrong replies are refused", w.refuses)
			if w.spans {
				t.Run("spans come from the reply", w.namesSpans)
			}
		})
	}
}

func (w wire) generate(t *testing.T, change func(*sampled)) (rollout.Completion, error) {
	return w.serve(t, change).Generate(t.Context(), prompt(1, 2, 3), sampling(10))
}

func (w wire) continues(t *testing.T) {
	whole, err := w.generate(t, func(*sampled) {})
	require.NoError(t, err)
	finishes := []string{"length"}
	if w.aborts {
		finishes = append(finishes, "abort")
	}
	for _, finish := range finishes {
		got, err := w.generate(t, func(s *sampled) {
			if len(s.ids) > 3 {
				s.ids = s.ids[:3]
				s.logprobs = s.logprobs[:3]
				s.finish = finish
			}
		})
		require.NoError(t, err)
		got.Server, got.Latency = whole.Server, whole.Latency
		require.Equal(t, whole, got, finish)
	}
}

func (w wire) stopsLast(t *testing.T) {
	got, err := w.generate(t, func(s *sampled) { s.ids[9], s.finish = scripted.IMEnd, "length" })
	require.NoError(t, err)
	require.Equal(t, rollout.FinishStop, got.Finish)
	require.EqualValues(t, scripted.IMEnd, got.Matched)
}

func (w wire) refuses(t *testing.T) {
	for _, tc := range []struct {
		want   string
		change func(*sampled)
	}{
		{"is unknown (-9999)", func(s *sampled) { s.logprobs[1] = -9999 }},
		{"max_tokens was 10", func(s *sampled) { s.ids, s.logprobs = append(s.ids, 5), append(s.logprobs, -1) }},
		{"unknown finish_reason", func(s *sampled) { s.finish = "" }},
		{"have logprob 0", func(s *sampled) { clear(s.logprobs) }},
		{policy.ErrEcho.Error(), func(s *sampled) { s.prompt++ }},
		{policy.ErrContextFull.Error(), func(s *sampled) { s.finish = "full" }},
	} {
		t.Run(tc.want, func(t *testing.T) {
			_, err := w.generate(t, tc.change)
			require.ErrorContains(t, err, tc.want)
		})
	}
}

func (w wire) namesSpans(t *testing.T) {
	spans := []answer{{"version": "default", "start": 0, "end": 4}, {"version": "v2", "start": 4, "end": 10}}
	got, err := w.generate(t, func(s *sampled) { s.spans = spans })
	require.NoError(t, err)
	require.Equal(t, []rollout.VersionSpan{{Version: "tiny", End: 4}, {Version: "v2", Start: 4, End: 10}}, got.Versions)
	_, err = w.generate(t, func(s *sampled) { s.spans = spans[:1] })
	require.ErrorContains(t, err, "weight_versions do not cover")
}

func TestTheServerNamesTheTokenizer(t *testing.T) {
	s := newServer(t, answerOK)
	s.models = `{"data":[{"id":"tiny","root":"../tinylm/model"}]}`
	cfg := Defaults()
	cfg.URL = s.URL
	p, err := Open(t.Context(), cfg)
	require.NoError(t, err)
	require.EqualValues(t, 1152, p.model.vocabulary)
	require.NoError(t, p.Close())

	s.models = `{"data":[{"id":"/on/another/machine"}]}`
	_, err = Open(t.Context(), cfg)
	require.ErrorContains(t, err, "set tokenizer to")
}
