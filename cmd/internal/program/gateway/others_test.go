package gateway

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/tidwall/gjson"

	"focus/agent"
	"focus/internal/batch/facts"
	"focus/internal/fault/blame"
	"focus/internal/fault/notice"
	"focus/internal/resume/replies"
	"focus/rollout"
)

// otherServer stands for the server of the model judge. Each of its answers has a new number.
type otherServer struct {
	mu sync.Mutex
	// got has the path and the body of each request that it has answered.
	got []string
	// status is that of its answers. Until the time back it answers 503, and each answer takes delay.
	status int
	back   time.Time
	delay  time.Duration
	// padding is the number of blanks behind each answer.
	padding int
}

func (o *otherServer) RoundTrip(r *http.Request) (*http.Response, error) {
	select {
	case <-time.After(o.delay):
	case <-r.Context().Done():
		return nil, r.Context().Err()
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	if time.Now().Before(o.back) {
		return &http.Response{StatusCode: http.StatusServiceUnavailable, Body: http.NoBody}, nil
	}
	body, _ := io.ReadAll(r.Body)
	o.got = append(o.got, r.URL.RequestURI()+" "+string(body))
	answer := fmt.Sprintf(`{"choices": [{"message": {"content": "answer %d"}}]}`, len(o.got)) + strings.Repeat(" ", o.padding)
	if o.status == http.StatusBadRequest && strings.Contains(string(body), "endless") {
		answer = `{"error": {"message": "prompt is too long"}}`
	}
	return &http.Response{StatusCode: o.status, Body: io.NopCloser(strings.NewReader(answer))}, nil
}

// openWithOthers returns a rig in which judge is another server, and customer the untrained policy.
func openWithOthers(t *testing.T, c agent.Config) (*rig, *otherServer) {
	r := open(t, setup{Config: c, Volatile: []string{`on \w+day`}, Models: map[string]NamedModel{
		"judge":    {Kind: "openai", URL: "http://127.0.0.1:1", Model: "big"},
		"customer": {Kind: "policy", Train: new(false)},
		"solver":   {Kind: "policy"},
	}})
	server := &otherServer{status: http.StatusOK}
	r.model.others["judge"].client.Over(server)
	r.reopen("0", nil)
	return r, server
}

// reopen begins another rollout, which waits for outages.
func (r *rig) reopen(branch string, log *replies.Log) {
	x := agent.Expansion{Task: rollout.Task{ID: "task"}, Branch: branch}
	if log != nil {
		x.Log = log.Answers(r.Context(), "task", branch)
	}
	r.session = r.gateway.Open(blame.WithOutageWait(r.Context(), &blame.OutageWait{Limit: time.Hour}), r.model, x)
}

func openLog(t *testing.T) *replies.Log {
	log, err := replies.Open(t.TempDir(), replies.Header{})
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, log.Close()) })
	return log
}

func toModel(name string, messages ...obj) obj {
	return with(bodyWithoutTools(messages...), "model", name)
}

// judge asks the other server, and returns the text of its answer.
func (r *rig) judge(text string, header ...string) any {
	r.Helper()
	return r.ask("", toModel("judge", user(text)), header...)["content"]
}

func TestWhatIsPassedOn(t *testing.T) {
	for _, c := range []struct{ name, path, body, want string }{
		{"embeddings", "/v1/embeddings", `{"input": [[1, 2]],  "model": "judge", "x": 1.0}`, `/v1/embeddings {"input": [[1, 2]],  "model": "big", "x": 1.0}`},
		{"fields that focus refuses", "/chat/completions", `{"model":"judge","n":999}`, `/v1/chat/completions {"model":"big","n":999}`},
		{"a count of tokens", "/v1/messages/count_tokens?beta=true", `{"model":"judge"}`, `/v1/messages/count_tokens {"model":"big"}`},
		{"a longer path", "/v1/../files/x/rerank", `{"model":"judge"}`, `/v1/rerank {"model":"big"}`},
		{"a second model", "/v1/responses", ` {"model":"judge","mod\u0065l":"dear","Model":7}`, `/v1/responses {"model":"big","mod\u0065l":"big","Model":"big"}`},
		{"fine-tuning", "/v1/fine_tuning/jobs", `{"model":"judge"}`, ""},
		{"a name that is not listed", "/v1/embeddings", `{"model":"big"}`, ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			r, server := openWithOthers(t, agent.Config{})
			status, answer := post(r.Context(), r.session, c.path, []byte(c.body))
			require.Equal(t, c.want, strings.Join(server.got, "\n"))
			require.Equal(t, c.want != "", status == http.StatusOK)
			require.Equal(t, c.want != "", answer == `{"choices": [{"message": {"content": "answer 1"}}]}`)
		})
	}
}

func TestAnswersOfAnotherServerAreLogged(t *testing.T) {
	r, _ := openWithOthers(t, agent.Config{})
	log := openLog(t)
	play := func(branch string) []any {
		r.reopen(branch, log)
		return []any{r.judge("good?"), r.judge("good?"), r.judge("good?", retry...)}
	}
	require.Equal(t, []any{"answer 1", "answer 2", "answer 2"}, play("0"))
	require.Equal(t, []any{"answer 3", "answer 4", "answer 4"}, play("1"), "another rollout of the group")
	require.Equal(t, []any{"answer 1", "answer 2", "answer 2"}, play("0"), "the next try")
	r.model.others["judge"].client.Model = "other"
	require.Equal(t, "answer 5", play("0")[0], "another model")
	r.model.others["judge"].client.Name += "/other"
	require.Equal(t, "answer 7", play("0")[0], "another server")
}

func TestAJudgeIsNoPartOfTheRollout(t *testing.T) {
	r, _ := openWithOthers(t, agent.Config{MaxSteps: 2})
	r.chat("the first draft", user("go"))
	r.judge("Rate: the first draft")
	r.chat("the second draft", user("go"))
	status, _ := post(r.Context(), r.session, chatPath, body(user("more")))
	require.Equal(t, http.StatusForbidden, status)
	require.Equal(t, "answer 2", r.judge("Rate all"), "a function may score what it has")
	f := r.end()
	require.Equal(t, rollout.StopMaxSteps, f.Reason())
	require.Equal(t, "the second draft", f.answer())
	require.Equal(t, 2, f.Counts["models.judge"])
	require.Zero(t, f.Counts["tokens.superseded"], "the judge has read the first draft")
}

func TestTheProgramDoesNotSeeAnOutageOfAnotherServer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, server := openWithOthers(t, agent.Config{})
		r.chat("42", user("go"))
		began := time.Now()
		server.back = began.Add(time.Minute)
		first := r.send(toModel("judge", user("good?")))
		time.Sleep(2 * time.Second)
		first.leave()
		<-first.done
		require.Regexp(t, `^ +$`, first.response.Body.String(), "keep-alives")
		require.Equal(t, "answer 1", r.judge("good?"), "the retry joins the first request")
		require.Len(t, server.got, 1)
		require.Equal(t, time.Since(began), r.session.Waited())
		require.Equal(t, rollout.StopAnswered, r.end().Reason())
	})
}

func TestAProgramThatGoesOnWithoutAnAnswerIsPlayedAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, server := openWithOthers(t, agent.Config{})
		log := openLog(t)
		server.delay = time.Minute
		play := func() error {
			r.reopen("0", log)
			r.chat("42", user("go"))
			ctx, cancel := context.WithTimeout(r.Context(), time.Second)
			defer cancel()
			post(ctx, r.session, chatPath, toModel("judge", user("good?")))
			_, err := r.session.Finish(rollout.StopAnswered, nil)
			return err
		}
		err := play()
		require.ErrorContains(t, err, "player.models.judge: the program did not wait")
		require.Equal(t, blame.Infrastructure, blame.Of(err))
		require.NoError(t, play(), "the log has the answer")
	})
}

func TestARequestThatFocusEndsAtTheTimeLimitCostsNoReward(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, server := openWithOthers(t, agent.Config{})
		server.delay = time.Minute
		r.chat("42", user("go"))
		waiting := r.send(toModel("judge", user("good?")))
		synctest.Wait()
		require.Equal(t, rollout.StopTimeLimit, r.endWith(rollout.StopTimeLimit, nil).Reason())
		require.Equal(t, http.StatusForbidden, waiting.status())
	})
}

func TestWhoseFailureAnErrorOfAnotherModelIs(t *testing.T) {
	for _, c := range []struct {
		name         string
		request      obj
		answer, seen int
		verdict      blame.Verdict
	}{
		{"too long", toModel("judge", user("endless")), 400, 400, ""},
		{"another bad request", toModel("judge", user("x")), 400, 403, blame.Refused},
		{"a rejected key", toModel("judge", user("x")), 401, 403, blame.Job},
		{"too long for the untrained policy", toModel("customer", user(strings.Repeat("x", 1<<16))), 200, 400, ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			r, server := openWithOthers(t, agent.Config{})
			server.status = c.answer
			r.chat("42", user("go"))
			status, _ := post(r.Context(), r.session, chatPath, c.request)
			require.Equal(t, c.seen, status)
			state, err := r.session.Finish(rollout.StopProgramFailed, nil)
			require.Equal(t, c.verdict, blame.Of(err), err)
			require.Equal(t, c.verdict == "", state.Done())
		})
	}
}

func TestARefusalUnderAnUntrainedNameCostsTheReward(t *testing.T) {
	r, _ := openWithOthers(t, agent.Config{})
	r.chat("42", user("go"))
	status, _ := post(r.Context(), r.session, chatPath, with(toModel("customer", user("x")), "n", 999))
	require.Equal(t, http.StatusBadRequest, status)
	state, err := r.session.Finish(rollout.StopAnswered, nil)
	require.NoError(t, err)
	require.False(t, state.Reason().Scored())
	require.Equal(t, facts.RefusedRequest, state.Failure.Cause)
}

func TestALoopOfRequestsForAnotherModelEndsWithoutAReward(t *testing.T) {
	for name, limit := range map[string]int{"judge": MaxPassedOn, "customer": MaxUntrained} {
		t.Run(name, func(t *testing.T) {
			r, _ := openWithOthers(t, agent.Config{})
			r.chat("42", user("go"))
			r.session.others.perName[name] = limit - 1
			r.ask("", toModel(name, user("x")))
			status, _ := post(r.Context(), r.session, chatPath, toModel(name, user("x")))
			require.Equal(t, http.StatusForbidden, status)
			<-r.session.Done()
			_, err := r.session.Finish(rollout.StopAnswered, nil)
			require.Equal(t, blame.Refused, blame.Of(err))
		})
	}
}

func TestTheUntrainedPolicyLeavesTheTrainedRowsAlone(t *testing.T) {
	play := func(customerSpeaks bool) (*rig, rollout.State) {
		r, _ := openWithOthers(t, agent.Config{MaxSteps: 2, MaxTokens: 20, MaxRolloutTokens: 30})
		history := []obj{user("go")}
		for _, text := range []string{"hello", "42"} {
			if customerSpeaks {
				r.ask("the very same prompt", toModel("customer", history...))
			}
			history = append(history, r.ask(text, toModel("solver", history...)), user("go on"))
		}
		if customerSpeaks {
			r.ask(strings.Repeat("cut ", 9), toModel("customer", user("the last word")))
		}
		s, err := r.session.Finish(rollout.StopAnswered, nil)
		require.NoError(t, err)
		s.Settled = &rollout.Transition{Done: true, Outcome: new(1.0)}
		return r, s
	}
	_, alone := play(false)
	r, s := play(true)
	require.Len(t, r.promptBySeed, 5, "each turn has its own seed")
	require.Equal(t, rollout.StopAnswered, s.Reason())
	require.False(t, s.Truncated)
	require.Equal(t, "42", finished{State: s}.answer())

	rows := buildRows(t, s)
	requireWritable(t, rows)
	require.Len(t, rows.Samples, 4)
	require.Equal(t, 4, s.Counts["rows"])
	for _, row := range rows.Samples[:3] {
		require.Equal(t, "customer untrained", row.Agent+" "+row.Info.Invalid)
		require.True(t, row.Unused())
		require.False(t, row.Valid || slices.Contains(row.LossMask, 1))
	}
	want, got := buildRows(t, alone).Samples[0], rows.Samples[3]
	require.True(t, got.Valid && got.IsLastRow)
	require.Equal(t, want.TokenIDs, got.TokenIDs)
	require.Equal(t, want.LossMask, got.LossMask)
	require.Equal(t, want.Info.Turns[1].Seed, got.Info.Turns[1].Seed)
	require.Equal(t, 3*20, s.Counts["tokens.untrained"])
}

// consulting is a program that asks a model between its turns. It notes what it hears.
func consulting(name string, heard *[]any, says string, questions ...string) program {
	return func(ask askFunc) {
		history := []obj{user("go")}
		for i, question := range questions {
			reply := ask(call(fmt.Sprintf(`{"n": %d}`, i)), body(history...))
			if reply == nil {
				return
			}
			if question != "" {
				*heard = append(*heard, ask(says, toModel(name, user(question)))["content"])
			}
			history = append(history, reply, result(reply, 0, "ok"))
		}
		ask("done", body(history...))
	}
}

func TestABranchGetsTheAnswersThatOtherModelsGaveItsParent(t *testing.T) {
	for _, c := range []struct {
		name, model, question string
		heard                 []any
		inexact               int
	}{
		{"the same request", "judge", "took 1s on Monday", []any{"answer 1", "answer 3"}, 0},
		{"a volatile part", "judge", "took 1s on Friday", []any{"answer 1", "answer 3"}, 0},
		{"another number", "judge", "took 2s on Monday", []any{"answer 1", "answer 3"}, 1},
		{"the untrained policy", "customer", "took 1s on Monday", []any{"old", "new"}, 0},
		{"another word", "judge", "lost 1s on Monday", nil, 0},
		{"no request", "judge", "", nil, 0},
	} {
		t.Run(c.name, func(t *testing.T) {
			r, _ := openWithOthers(t, agent.Config{})
			parent, record, _, err := r.play("0", steadyWorkspace{}, Past{}, consulting(c.model, new([]any), "old", "took 1s on Monday", "and then?"))
			require.NoError(t, err)
			require.Equal(t, []int{1, 2}, pointsOf(record))
			require.Len(t, record.Turns, parent.Len())

			var heard []any
			branch, own, _, err := r.play("1", steadyWorkspace{}, pastOf(parent, record, 1), consulting(c.model, &heard, "new", c.question, "and then?"))
			if c.heard == nil {
				var mismatch *Mismatch
				require.ErrorAs(t, err, &mismatch)
				require.Equal(t, "requests", mismatch.Reason)
				return
			}
			require.NoError(t, err)
			require.Equal(t, c.heard, heard)
			require.Equal(t, c.inexact, branch.Counts["inexact"])
			require.Equal(t, 1, branch.Counts["models."+c.model])
			rows := rowsOfBranch(t, parent, branch, 1)
			require.True(t, rows[len(rows)-1].Valid)

			heard = nil
			_, _, _, err = r.play("2", steadyWorkspace{}, pastOf(branch, own, 2), consulting(c.model, &heard, "newest", c.question, "and then?"))
			require.NoError(t, err)
			require.Equal(t, c.heard, heard, "a branch of the branch")
		})
	}
}

func TestThereIsNoBranchPointWhileAnotherModelHasARequest(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, server := openWithOthers(t, agent.Config{})
		server.delay = time.Second
		r.session = r.gateway.OpenAt(r.Context(), r.model, agent.Expansion{Task: rollout.Task{ID: "task"}, Keep: true}, steadyWorkspace{}, Past{})
		history := []obj{user("go")}
		step := func() { history = append(history, r.chat("ok", history...), user("go on")) }
		step()
		waiting := r.send(toModel("judge", user("good?")))
		synctest.Wait()
		step()
		<-waiting.done
		step()
		r.end()
		require.Equal(t, []int{2}, pointsOf(r.session.Record()))
	})
}

func TestASecondNameStopsTheJobUnlessItIsListed(t *testing.T) {
	trained := NamedModel{Kind: "policy"}
	for _, c := range []struct {
		name    string
		models  map[string]NamedModel
		isKnown bool
		rules   notice.Rules
		names   []string
		advice  string
	}{
		{name: "one name", names: []string{"a", "", "a"}},
		{name: "two names", names: []string{"a", "b"}, advice: `{"a": policy, "b": {kind: policy, train: false}}`},
		{name: "one is listed", models: map[string]NamedModel{"a": trained}, names: []string{"a", "b"}, advice: `{"b": {kind: policy, train: false}}`},
		{name: "both are listed", models: map[string]NamedModel{"a": trained, "b": trained}, names: []string{"a", "b", "policy"}},
		{name: "a known agent", isKnown: true, names: []string{"a", "b"}},
		{name: "the job has chosen it", rules: notice.Rules{"program-models": notice.Ignore}, names: []string{"a", "b"}},
	} {
		t.Run(c.name, func(t *testing.T) {
			r := open(t, setup{Models: c.models})
			r.model.Warnings, r.model.KnownAgent = notice.New(c.rules), c.isKnown
			for _, name := range c.names {
				post(t.Context(), r.session, chatPath, toModel(name, user(name)))
			}
			_, err := r.session.Finish(rollout.StopAnswered, nil)
			if c.advice == "" {
				require.NoError(t, err)
				return
			}
			require.ErrorContains(t, err, c.advice)
			require.EqualValues(t, 1, r.policy.Calls(), "the second name gets no reply")
		})
	}
}

func TestTheListOfModelsHasTheNamesOfTheJob(t *testing.T) {
	r, _ := openWithOthers(t, agent.Config{})
	get := func(path string) string {
		request := httptest.NewRequest(http.MethodGet, path, nil)
		request.Header.Set("X-Api-Key", r.session.Key())
		w := httptest.NewRecorder()
		r.gateway.route(w, request, "")
		return w.Body.String()
	}
	require.JSONEq(t, `["policy", "customer", "judge", "solver"]`, gjson.Get(get("/v1/models"), "data.#.id").Raw)
	require.Equal(t, "judge", gjson.Get(get("/v1/models/judge"), "id").Str)
}

func TestMistakesInTheKeyModels(t *testing.T) {
	for _, c := range []struct {
		name  string
		model NamedModel
		want  string
	}{
		{"a", NamedModel{Kind: "vllm"}, `a: kind: "vllm", must be`},
		{"b", NamedModel{Kind: "openai"}, "b: url: missing"},
		{"c", NamedModel{Kind: "policy", URL: "http://127.0.0.1:1"}, "has only the key train"},
		{"d", NamedModel{Kind: "openai", URL: "http://127.0.0.1:1", Train: new(true)}, "never trained"},
		{"e", NamedModel{Kind: "anthropic", URL: "http://127.0.0.1:1", APIKeyEnv: "NO_SUCH_KEY"}, "e: api_key_env: the environment variable NO_SUCH_KEY is not set"},
		{"policy", NamedModel{Kind: "policy", Train: new(false)}, "always means the trained policy"},
	} {
		t.Run(c.name, func(t *testing.T) {
			_, err := NewModel(agent.Config{Policy: open(t).policy}, Rules{Models: map[string]NamedModel{c.name: c.model}})
			require.ErrorContains(t, err, c.want)
		})
	}
}

func TestALargeAnswerIsKeptOnlyForBranches(t *testing.T) {
	for _, c := range []struct {
		name      string
		workspace Workspace
		kept      bool
	}{
		{"without branches", nil, false},
		{"with branches", steadyWorkspace{}, true},
	} {
		t.Run(c.name, func(t *testing.T) {
			r, server := openWithOthers(t, agent.Config{})
			server.padding = maxKeptAnswer
			if c.workspace != nil {
				r.session = r.gateway.OpenAt(r.Context(), r.model, agent.Expansion{}, c.workspace, Past{})
			}
			require.Equal(t, "answer 1", r.judge("good?"))
			require.Equal(t, c.kept, r.session.others.calls[0].Answer.Body != nil)
			require.Equal(t, fmt.Sprint("answer ", 2-boolToInt(c.kept)), r.judge("good?", retry...))
		})
	}
}
