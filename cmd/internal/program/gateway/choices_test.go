package gateway

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/tidwall/gjson"

	"focus/agent"
	"focus/internal/batch/tally"
	"focus/policy/scripted"
	"focus/rollout"
)

// willSaySeeds lets the policy answer each request with a text that shows its seed.
func (r *rig) willSaySeeds() {
	r.willRun(func(_ context.Context, c scripted.Call) ([]rollout.TokenID, error) {
		return replyIDs(fmt.Sprintf("seed %020d", c.Sampling.Seed)), nil
	})
}

// answer sends a request, and returns its answer, which must be no error.
func (r *rig) answer(s *Session, path string, request obj, header ...string) gjson.Result {
	r.Helper()
	status, answer := post(r.Context(), s, path, request, header...)
	require.Equal(r, http.StatusOK, status, answer)
	return gjson.Parse(answer)
}

func textsAt(answer gjson.Result, path string) (texts []string) {
	for _, text := range answer.Get(path).Array() {
		texts = append(texts, text.Str)
	}
	return texts
}

const contents = "choices.#.message.content"

func TestEachChoiceIsATurnAndARequestIsOneStep(t *testing.T) {
	r := open(t, setup{MaxSteps: 2})
	r.willSaySeeds()
	vote := r.answer(r.session, chatPath, with(body(user("go")), "n", 20))
	texts := textsAt(vote, contents)
	require.Len(t, texts, 20)
	r.chat("done", user("go"), assistant(texts[7]), user("sure?"))

	f := r.end()
	require.Equal(t, rollout.StopAnswered, f.Stop)
	require.Equal(t, "done", f.answer())
	require.Len(t, f.samples, 20)
	for i, got := range f.rows() {
		require.Equal(t, mainRow(1+boolToInt(i == 19)), got)
	}
	require.Equal(t, texts[7], f.Messages.At(1).Content)
	require.EqualValues(t, f.samples[0].Info.Turns[0].At, vote.Get("usage.prompt_tokens").Int())
	require.EqualValues(t, 20*len(replyIDs(texts[0])), vote.Get("usage.completion_tokens").Int())
}

func TestChoicesAreNeverSuperseded(t *testing.T) {
	r := open(t)
	r.willSaySeeds()
	request := with(body(user("go")), "n", 2)
	first := r.answer(r.session, chatPath, request)
	require.Equal(t, first.Get("choices").Raw, r.answer(r.session, chatPath, request, retry...).Get("choices").Raw)
	second := textsAt(r.answer(r.session, chatPath, request), contents)
	require.NotContains(t, textsAt(first, contents), second[0])

	f := r.end()
	require.Len(t, f.samples, 4)
	require.Zero(t, f.Counts["tokens.superseded"])
	require.Equal(t, second[0], f.answer())
}

func TestARetryAsksForTheSameChoices(t *testing.T) {
	r := open(t)
	r.askAndLose("a", with(body(user("go")), "n", 2))
	require.Len(t, textsAt(r.answer(r.session, chatPath, with(body(user("go")), "n", 3), retry...), contents), 3)
	require.Equal(t, 2*len(replyIDs("a")), r.end().Counts["tokens.undelivered"])
}

func TestALateRetryGetsAllChoices(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := open(t)
		r.willRun(func(_ context.Context, c scripted.Call) ([]rollout.TokenID, error) {
			if c.N == 7 {
				time.Sleep(3 * retryGracePeriod)
			}
			return replyIDs("a"), nil
		})
		request := with(body(user("go")), "n", 8)
		lost := r.send(request)
		synctest.Wait()
		lost.leave()
		time.Sleep(2 * retryGracePeriod)
		require.Len(t, textsAt(r.answer(r.session, chatPath, request, retry...), contents), 8)
		require.Equal(t, 8*len(replyIDs("a")), r.end().Counts["tokens.trained"])
	})
}

func TestChoicesShareTheTokensAsIfSampledInOrder(t *testing.T) {
	for _, c := range []struct {
		name   string
		budget int
		want   []string
		// rounds is how many replies were sampled one after the other.
		rounds int
	}{
		{"enough for all", 40, []string{"abcde", "abcde", "abcde", "abcde"}, 1},
		{"enough for these replies", 24, []string{"abcde", "abcde", "abcde", "abcde"}, 3},
		{"too few", 15, []string{"abcde", "abcde", "abc", ""}, 3},
	} {
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				r := open(t, setup{MaxTokens: 10, MaxRolloutTokens: c.budget})
				r.willRun(func(context.Context, scripted.Call) ([]rollout.TokenID, error) {
					time.Sleep(time.Second)
					return replyIDs("abcde"), nil
				})
				answer := r.answer(r.session, chatPath, with(body(user("go")), "n", 4))
				require.Equal(t, c.want, textsAt(answer, contents))
				require.Equal(t, c.want[3] == "", answer.Get("choices.3.finish_reason").Str == "length")
				require.Equal(t, time.Duration(c.rounds)*time.Second, r.session.Waited())
				require.Equal(t, min(c.budget, 24), r.end().Counts["tokens.trained"])
			})
		})
	}
}

func TestTheOrderInWhichChoicesEndChangesNothing(t *testing.T) {
	play := func(delay func(seed int64) time.Duration) (rows [][]int32) {
		synctest.Test(t, func(t *testing.T) {
			r := open(t)
			r.willRun(func(_ context.Context, c scripted.Call) ([]rollout.TokenID, error) {
				time.Sleep(delay(c.Sampling.Seed))
				return replyIDs(fmt.Sprintf("<think>\n%d\n</think>\nsame", c.Sampling.Seed)), nil
			})
			vote := r.answer(r.session, chatPath, with(body(user("go")), "n", 5))
			r.chat("done", user("go"), assistant("same"), user("sure?"))
			require.Contains(t, r.prompt(), strings.TrimSpace(vote.Get("choices.0.message.reasoning_content").Str))
			for _, sample := range r.end().samples {
				rows = append(rows, sample.TokenIDs)
			}
		})
		return rows
	}
	rising := play(func(seed int64) time.Duration { return time.Duration(uint16(seed)) })
	falling := play(func(seed int64) time.Duration { return time.Duration(^uint16(seed)) })
	require.Equal(t, rising, falling)
}

// playAt runs a program as a branch of past, and returns its rollout and its record.
func (r *rig) playAt(branch string, past Past, run func(*Session)) (rollout.State, *Record) {
	r.Helper()
	x := agent.Expansion{Task: rollout.Task{ID: "task"}, Branch: branch, Keep: true}
	session := r.gateway.OpenAt(r.Context(), r.model, x, steadyWorkspace{}, past)
	run(session)
	s, err := session.Finish(rollout.StopAnswered, nil)
	require.NoError(r, err)
	return s, session.Record()
}

func TestABranchReplaysChoicesInTheirOrder(t *testing.T) {
	r := open(t)
	r.willSaySeeds()
	var votes []string
	run := func(s *Session) {
		vote := r.answer(s, chatPath, with(body(user("go")), "n", 4))
		votes = append(votes, vote.Get("[choices,usage]").Raw)
		r.answer(s, chatPath, body(user("go"), assistant(textsAt(vote, contents)[2]), user("sure?")))
	}
	parent, record := r.playAt("0", Past{}, run)
	require.Equal(t, []int{4}, pointsOf(record))
	branch, _ := r.playAt("1", pastOf(parent, record, 4), run)
	require.Equal(t, votes[0], votes[1])
	require.EqualValues(t, 5+1, r.policy.Calls())
	require.Equal(t, parent.Last().Prefix().Slice(), branch.Last().Prefix().Slice())
	require.Len(t, rowsOfBranch(t, parent, branch, 4), 4)
}

// vote asks for n choices, to each of which the policy says a text, and returns their messages.
func (r *rig) vote(n int, text string, request obj, header ...string) (choices []obj) {
	r.Helper()
	r.willSay(text)
	for _, message := range r.answer(r.session, chatPath, with(request, "n", n), header...).Get("choices.#.message").Array() {
		choices = append(choices, message.Value().(obj))
	}
	return choices
}

func TestTheChoiceThatTheProgramTakesContinuesTheRow(t *testing.T) {
	for taken := range 3 {
		t.Run(fmt.Sprint(taken), func(t *testing.T) {
			r := open(t)
			history := []obj{user("go")}
			for range 3 {
				reply := r.vote(3, call("{}"), body(history...))[taken]
				history = append(history, reply, result(reply, 0, "ok"))
			}
			r.vote(3, "done", body(history...))
			rows := r.end().rows()
			require.Len(t, rows, 1+4*2)
			require.Equal(t, mainRow(4), rows[len(rows)-1])
		})
	}
}

func TestAChoiceThatTheProgramLeavesWaitsForNoSubagent(t *testing.T) {
	r := open(t)
	first := r.vote(2, call(`{"step": 1}`), body(user("go")))[1]
	r.chat("the caller"+call("{}"), user("go"), first, result(first, 0, "ok"))
	r.chat("the subagent", user("find it"))
	require.Equal(t, "the caller", r.endWith(rollout.StopTimeLimit, nil).answer())
}

func TestAChoiceThatASubagentLeavesIsNotAtWork(t *testing.T) {
	r := open(t)
	r.session = r.gateway.OpenAt(r.Context(), r.model, agent.Expansion{Task: rollout.Task{ID: "task"}, Keep: true}, steadyWorkspace{}, Past{})
	caller := r.chat(call("{}"), user("go"))
	first := r.vote(2, call("{}"), body(user("find it")), named("helper")...)[0]
	r.ask("found", body(user("find it"), first, result(first, 0, "ok")), named("helper")...)
	r.chat("done", user("go"), caller, result(caller, 0, "found"))
	for _, sample := range r.end().samples {
		require.False(t, sample.Info.Unfinished)
	}
	require.Equal(t, []int{4}, pointsOf(r.session.Record()))
}

// The program shows the model only its last reply.
func TestAChoiceThatTheProgramLeavesIsNoFold(t *testing.T) {
	r := open(t)
	role := system("Play the game.")
	first := r.chat("go north now", role, user("a hall"))
	second := r.vote(2, "go south now", body(role, user("a hall"), first, user("a cellar")))[0]
	r.chat("done", role, user("a cellar"), second, user("a garden"))
	require.NotContains(t, r.end().rows(), foldRow)
}

func TestAnAgentWithoutHistoryIsOneAgentAlsoWithChoices(t *testing.T) {
	r := open(t)
	r.willSaySeeds()
	for _, room := range []string{"hall", "cellar", "garden"} {
		r.answer(r.session, chatPath, with(bodyWithoutTools(user("You are in the "+room+". Where do you go?")), "n", 2))
	}
	f := r.end()
	require.Equal(t, slices.Repeat([]row{mainRow(1)}, 6), f.rows())
	require.Equal(t, 1, tally.UncertainMain.In(f.Counts), "the last step is a vote")
}

func TestEachChoiceFollowsTheFoldBeforeIt(t *testing.T) {
	r := open(t)
	first := r.chat(call("{}"), user("go"))
	r.ask("what was done", body(user("go"), first, result(first, 0, "ok"), user("sum up")), compaction...)
	second := r.vote(2, call(`{"n": 2}`), body(user("what was done")))[1]
	r.chat("done", user("what was done"), second, result(second, 0, "ok"))
	require.Equal(t, 1, r.end().Compactions)
}
