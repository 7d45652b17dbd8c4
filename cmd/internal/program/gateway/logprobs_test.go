package gateway

import (
	"context"
	"encoding/json"
	"errors"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/tidwall/gjson"

	"focus/agent"
	"focus/internal/fault/blame"
	"focus/internal/resume/replies"
	"focus/policy"
	"focus/policy/scripted"
	"focus/rollout"
)

const listed = "choices.0.logprobs.content"

// bytesOf joins the bytes of listed tokens.
func bytesOf(tokens gjson.Result) string {
	var all []byte
	for _, b := range tokens.Get("#.bytes|@flatten").Array() {
		all = append(all, byte(b.Int()))
	}
	return string(all)
}

// scoresByPosition is a policy that gives the id at position p the logprob -p - drift, and the alternative "x".
type scoresByPosition struct {
	drift float32
	// outages is how many of the next requests fail.
	outages int
}

func (p *scoresByPosition) setup(window int) setup {
	return setup{window: window, abilities: func(a *policy.Abilities) {
		a.ScoreTop = func(_ context.Context, prefix rollout.Tokens, ids []rollout.TokenID, _ int) (s policy.Scores, err error) {
			if prefix.Len()+len(ids) >= a.Window {
				return s, policy.ErrContextFull
			}
			if p.outages > 0 {
				p.outages--
				return s, blame.Mark(blame.Gone, errors.New("down"))
			}
			for i := range ids {
				s.Logprobs = append(s.Logprobs, -float32(prefix.Len()+i)-p.drift)
			}
			s.TopIDs = slices.Repeat([]rollout.TokenID{'x'}, len(ids))
			s.TopLogprobs = s.Logprobs
			return s, nil
		}
	}}
}

func TestLogprobsListTheTokensOfTheContent(t *testing.T) {
	for _, c := range []struct {
		name, says, stop, want string
		// at is the position of the first listed token in the reply.
		at int
	}{
		{"parts of characters", "é!", "", "é!", 0},
		{"the same word in the reasoning and its tag", "<think>\nk\n</think>\n\nk", "", "k", 20},
		{"a word of the end token", "end", "", "end", 0},
		{"a word of a call", "name" + call("{}"), "", "name", 0},
		{"a word of the stop string", "a</a>", "</a>", "a", 0},
		{"text around a call", "a\n" + call("{}") + "\nb", "", "a\nb", 0},
		{"only a call", call("{}"), "", "", 0},
	} {
		t.Run(c.name, func(t *testing.T) {
			r := open(t, new(scoresByPosition).setup(0))
			r.willSay(c.says)
			request := with(with(body(user("go")), "logprobs", true), "stop", c.stop)
			tokens := r.answer(r.session, chatPath, request).Get(listed)
			require.True(t, tokens.IsArray())
			require.Equal(t, c.want, bytesOf(tokens))
			for _, token := range tokens.Array() {
				require.EqualValues(t, scripted.Logprob(int32(token.Get("bytes.0").Int())), token.Get("logprob").Num)
			}
			if c.want != "" {
				scored := r.answer(r.session, chatPath, with(request, "top_logprobs", 1))
				require.EqualValues(t, -scored.Get("usage.prompt_tokens").Int()-int64(c.at), scored.Get(listed+".0.logprob").Int())
			}
		})
	}
}

func TestTheLastTokenOfAFullWindowHasNoAlternatives(t *testing.T) {
	r := open(t, new(scoresByPosition).setup(4))
	r.willSay("abc")
	got := r.answer(r.session, plainPath, obj{"prompt": "Q:", "logprobs": 1, "echo": true}).Get("choices.0.logprobs")
	require.JSONEq(t, `{"tokens": ["Q", ":", "a", "b"], "token_logprobs": [null, -1, -2, -0.375], "text_offset": [0, 1, 2, 3],
		"top_logprobs": [null, {"x": -1, ":": -1}, {"x": -2, "a": -2}, {"b": -0.375}]}`, got.Raw)
}

func TestScoresStayAfterAnOutageAResumeAndInABranch(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		scorer := &scoresByPosition{outages: 1}
		r := open(t, scorer.setup(0))
		r.willSay("ab")
		log, err := replies.Open(t.TempDir(), replies.Header{})
		require.NoError(t, err)
		defer func() { require.NoError(t, log.Close()) }()
		ctx := blame.WithOutageWait(t.Context(), &blame.OutageWait{Limit: time.Minute})

		play := func(branch string, past Past) (tokens string, next Past) {
			x := agent.Expansion{Task: rollout.Task{ID: "task"}, Branch: branch, Keep: true, Log: log.Answers(ctx, "task", branch)}
			session := r.gateway.OpenAt(ctx, r.model, x, steadyWorkspace{}, past)
			tokens = r.answer(session, chatPath, with(body(user("go")), "top_logprobs", 1)).Get(listed).Raw
			r.answer(session, chatPath, body(user("go"), assistant("ab"), user("more")))
			s, err := session.Finish(rollout.StopAnswered, nil)
			require.NoError(t, err)
			stored, err := json.Marshal(session.Record())
			require.NoError(t, err)
			var record Record
			require.NoError(t, json.Unmarshal(stored, &record))
			scorer.drift++ // the weights have changed
			return tokens, pastOf(s, &record, 1)
		}
		first, parent := play("0", Past{})
		resumed, _ := play("0", Past{})
		require.Equal(t, first, resumed)
		replayed, child := play("1", parent)
		require.Equal(t, first, replayed)
		replayed, _ = play("2", child)
		require.Equal(t, first, replayed)
		other, _ := play("3", Past{})
		require.NotEqual(t, first, other)
	})
}

func TestLogprobsListOnlyWhatFollowsAPrefill(t *testing.T) {
	r := open(t)
	r.willSay(" is 4")
	request := with(bodyWithoutTools(user("go"), assistant("It")), "logprobs", true)
	answer := r.answer(r.session, chatPath, with(with(request, "continue_final_message", true), "n", 2))
	require.Equal(t, []string{" is 4", " is 4"}, textsAt(answer, contents))
	require.Equal(t, " is 4", bytesOf(answer.Get(listed)))
}
