package gateway

import (
	"context"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"focus/agent"
	"focus/policy/scripted"
	"focus/rollout"
)

// combination is a program that sends the same fields with each request, and goes on with the last choice.
type combination struct {
	name    string
	fields  obj
	prefill string
	// says is the end of each reply. What the prompt already has of it is not sampled.
	says string
}

// play sends three requests, each of them twice as after a timeout, and returns the answers. The last one asks for
// only one choice, so that it is a branch point.
func (c combination) play(r *rig, s *Session) (answers []string) {
	history := []obj{user("go")}
	for _, n := range []int{2, 2, 1} {
		request := body(history...)
		if c.prefill != "" {
			request = with(body(append(slices.Clone(history), assistant(c.prefill))...), "continue_final_message", true)
		}
		maps.Copy(request, c.fields)
		maps.Copy(request, obj{"n": n, "logprobs": true})
		answer := r.answer(s, chatPath, request)
		require.Equal(r, answer.Get("[choices,usage]").Raw, r.answer(s, chatPath, request, retry...).Get("[choices,usage]").Raw)
		answers = append(answers, answer.Get("[choices,usage]").Raw)

		reply := answer.Get("choices.@reverse.0.message").Value().(obj)
		if reply["tool_calls"] != nil {
			history = append(history, reply, result(reply, 0, "ok"))
			continue
		}
		history = append(history, assistant(c.prefill+reply["content"].(string)), user("on"))
	}
	return answers
}

func TestFieldsWorkTogether(t *testing.T) {
	for _, c := range []combination{
		{name: "a stop string", fields: obj{"stop": ";"}, says: "SEED; more"},
		{name: "a prefill and a stop string", fields: obj{"stop": ";"}, prefill: "a;", says: " SEED; more"},
		{name: "a schema and a prefill", fields: obj{"response_format": formatWith("a")}, prefill: `{"a":`, says: ` "SEED"}`},
		{name: "a forced call and a stop string", fields: obj{"tool_choice": "required", "stop": ";"}, says: call(`{"a": "SEED"}`) + "; more"},
		{name: "one call and a schema", fields: obj{"parallel_tool_calls": false, "response_format": formatWith("a")}, says: "SEED" + call("{}") + call("{}")},
	} {
		t.Run(c.name, func(t *testing.T) {
			r := open(t)
			r.willRun(func(_ context.Context, request scripted.Call) ([]rollout.TokenID, error) {
				text := strings.ReplaceAll(c.says, "SEED", fmt.Sprint(request.Sampling.Seed))
				opening := request.Text()[strings.LastIndex(request.Text(), "assistant\n")+len("assistant\n"):]
				return replyIDs(strings.TrimPrefix(text, opening)), nil
			})
			c.play(r, r.session)
			f := r.end()
			require.Equal(t, []row{mainRow(1), mainRow(1), mainRow(3)}, f.rows())
			requireWritable(t, buildRows(t, f.State))

			var answers [][]string
			run := func(s *Session) { answers = append(answers, c.play(r, s)) }
			parent, record := r.playAt("1", Past{}, run)
			require.Len(t, pointsOf(record), 1)
			point := pointsOf(record)[0]
			branch, _ := r.playAt("2", pastOf(parent, record, point), run)
			require.Equal(t, answers[0][:2], answers[1][:2])
			require.Equal(t, parent.Last().Prefix().Slice(), branch.Last().Prefix().Slice())
			require.Len(t, rowsOfBranch(t, parent, branch, point), 3)
		})
	}
}

func TestTheUntrainedPolicyServesWhatTheTrainedOneDoes(t *testing.T) {
	r, _ := openWithOthers(t, agent.Config{})
	r.chat("42", user("go"))
	r.willSaySeeds()
	vote := textsAt(r.answer(r.session, chatPath, with(toModel("customer", user("hi")), "n", 2)), contents)
	require.Len(t, slices.Compact(vote), 2)
	require.Equal(t, "seed", r.answer(r.session, plainPath, obj{"model": "customer", "prompt": "Q:", "stop": " "}).Get("choices.0.text").Str)

	first := r.answer(r.session, responsesPath, obj{"model": "customer", "input": "ho"})
	next := obj{"model": "customer", "input": []any{user("ho"), byReference(first.Get("output.0")), user("on")}}
	counted := r.answer(r.session, responsesPath+"/input_tokens", next).Get("input_tokens").Int()
	require.Equal(t, counted, r.answer(r.session, responsesPath, next).Get("usage.input_tokens").Int())

	s, err := r.session.Finish(rollout.StopAnswered, nil)
	require.NoError(t, err)
	require.Equal(t, "42", finished{State: s}.answer())
	s.Settled = &rollout.Transition{Done: true, Outcome: new(1.0)}
	rows := buildRows(t, s)
	requireWritable(t, rows)
	require.Len(t, rows.Samples, 2+1+1+1)
	require.Len(t, rows.Samples, s.Counts["rows"])
	for i, row := range rows.Samples {
		require.Equal(t, i == 4, row.Valid)
	}
}

func TestARefusalCostsABranchItsReward(t *testing.T) {
	for _, c := range []struct {
		name string
		// after is the number of replies after which the branch sends a request that its parent has not sent.
		after int
	}{{"in the replay", 1}, {"after the point", 2}} {
		t.Run(c.name, func(t *testing.T) {
			r := open(t)
			run := func(refusedAfter int) func(*Session) {
				return func(s *Session) {
					history := []obj{user("go")}
					for i := range 3 {
						if i == refusedAfter {
							status, _ := post(t.Context(), s, "/v1/embeddings", obj{})
							require.Equal(t, http.StatusNotFound, status)
						}
						history = append(history, messageOf(r.answer(s, chatPath, body(history...)).Raw), user("on"))
					}
				}
			}
			r.willSay("ok")
			parent, record := r.playAt("0", Past{}, run(-1))
			branch, _ := r.playAt("1", pastOf(parent, record, 1), run(c.after))
			require.False(t, branch.Reason().Scored())
			require.Contains(t, branch.Failure.Detail, "/v1/embeddings")
		})
	}
}
