package gateway

import (
	"net/http"
	"net/http/httptest"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"focus/rollout"
)

// The policy says "first" to the first request, and would say "second" if it were asked again.
func TestTheSameRequestAgain(t *testing.T) {
	hi := bodyWithoutTools(user("hi"))
	stream := with(hi, "stream", true)
	key := func(value string) []string { return []string{"Idempotency-Key", value} }
	for _, c := range []struct {
		name                      string
		first, second             obj
		firstHeader, secondHeader []string
		// breaksAfter is how many bytes of the first answer are written. Nil is all.
		breaksAfter *int
		isRetry     bool
		rows        []row
	}{
		{name: "the first connection broke at once", first: hi, second: hi, breaksAfter: new(0), isRetry: true, rows: []row{mainRow(1)}},
		{name: "the first connection broke in the middle", first: hi, second: hi, breaksAfter: new(50), isRetry: true, rows: []row{mainRow(1)}},
		{name: "the SDK marks a retry", first: hi, second: hi, secondHeader: retry, isRetry: true, rows: []row{mainRow(1)}},
		{name: "the same idempotency key", first: hi, second: hi, firstHeader: key("k"), secondHeader: key("k"), isRetry: true, rows: []row{mainRow(1)}},
		{name: "a whole reply in place of a stream", first: stream, second: hi, isRetry: true, rows: []row{mainRow(1)}},
		{name: "no sign of a retry", first: hi, second: hi, rows: []row{supersededRow, mainRow(1)}},
		{name: "another idempotency key", first: hi, second: hi, firstHeader: key("k"), secondHeader: key("l"), rows: []row{supersededRow, mainRow(1)}},
		{name: "a stream after a stream", first: stream, second: stream, rows: []row{supersededRow, mainRow(1)}},
		{name: "a retry with another limit", first: hi, second: with(hi, "max_tokens", 50), secondHeader: retry, rows: []row{supersededRow, mainRow(1)}},
		{name: "a retry of another agent", first: hi, second: hi, firstHeader: named("sub"), secondHeader: retry, rows: []row{mainRow(1), subagentRow("sub", 1)}},
	} {
		t.Run(c.name, func(t *testing.T) {
			r := open(t)
			var w http.ResponseWriter = httptest.NewRecorder()
			if c.breaksAfter != nil {
				w = brokenConnection{httptest.NewRecorder(), *c.breaksAfter}
			}
			r.willSay("first")
			serve(t.Context(), w, r.session, chatPath, c.first, c.firstHeader...)
			r.willSay("second")
			_, answer := post(t.Context(), r.session, chatPath, c.second, c.secondHeader...)
			f := r.end()
			if c.isRetry {
				assert.Contains(t, answer, `"content":"first"`)
				assert.Equal(t, 1, f.Counts["retries"])
			} else {
				assert.Contains(t, answer, `"content":"second"`)
			}
			assert.Equal(t, c.rows, f.rows())
		})
	}
}

func TestARetryDoesNotGetAReplyThatTheProgramHasUsed(t *testing.T) {
	r := open(t)
	first := r.chat("first", user("hi"))
	r.chat("done", user("hi"), first, user("on"))
	require.Equal(t, "new", r.ask("new", body(user("hi")), retry...)["content"])
}

func TestARetryFindsItsTurnBehindOneOfTwoEqualReplies(t *testing.T) {
	r := open(t)
	r.chat("ok", user("hi"))
	r.chat("ok", user("hi"))
	next := body(user("hi"), assistant("ok"), user("on"))
	r.askAndLose("first", next)
	require.Equal(t, "first", r.ask("second", next)["content"])
}

func TestAWholeReplyBesideARunningStreamIsNoRetry(t *testing.T) {
	r := open(t)
	stream := r.start(with(body(user("hi")), "stream", true))
	whole := r.start(body(user("hi")))
	stream.reply("one")
	require.Equal(t, "two", whole.reply("two")["content"])
}

func TestAGenerationWaitsForARetry(t *testing.T) {
	t.Run("a retry in time joins it, however long the reply takes", func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			r := open(t)
			first := r.start(body(user("hi")))
			first.leave()
			time.Sleep(retryGracePeriod - time.Second)
			second := r.send(body(user("hi")))
			time.Sleep(10 * retryGracePeriod)
			first.reply("late")
			require.Equal(t, http.StatusOK, second.status())
			require.Equal(t, "late", messageOf(second.response.Body.String())["content"])
			require.Equal(t, []row{mainRow(1)}, r.end().rows())
		})
	})
	t.Run("it goes on while one of two clients is left", func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			r := open(t)
			first := r.start(body(user("hi")))
			second := r.send(body(user("hi")), retry...)
			synctest.Wait()
			second.leave()
			time.Sleep(10 * retryGracePeriod)
			require.Equal(t, "late", first.reply("late")["content"])
			require.Equal(t, []row{mainRow(1)}, r.end().rows())
		})
	})
	t.Run("without a retry, the play ends at its next request", func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			r := open(t)
			slow := r.start(body(user("slow")))
			slow.leave()
			time.Sleep(retryGracePeriod + time.Second)
			next := r.send(body(user("hi")))
			slow.reply("late")
			require.NotEqual(t, http.StatusOK, next.status())
			_, err := r.session.Finish(rollout.StopAnswered, nil)
			require.ErrorIs(t, err, errAbandoned)
			require.EqualValues(t, 1, r.policy.Calls())
		})
	})
}

func TestWhichRepliesToEqualRequestsAreTrained(t *testing.T) {
	const draft = "The first draft of the text."
	for _, c := range []struct {
		name string
		play func(*rig)
		rows []row
	}{
		{
			name: "the program goes on with the third reply",
			play: func(r *rig) {
				r.chat("bad", user("task"))
				r.chat("also bad", user("task"))
				good := r.chat("good", user("task"))
				r.chat("done", user("task"), good, user("on"))
			},
			rows: []row{supersededRow, supersededRow, mainRow(2)},
		},
		{
			name: "the program goes on with the first reply",
			play: func(r *rig) {
				good := r.chat("good", user("task"))
				r.chat("bad", user("task"))
				r.chat("done", user("task"), good, user("on"))
			},
			rows: []row{mainRow(2), subagentRow("1", 1)},
		},
		{
			name: "a later turn is asked again",
			play: func(r *rig) {
				first := r.chat("a", user("task"))
				r.chat("bad", user("task"), first, user("on"))
				r.chat("good", user("task"), first, user("on"))
			},
			rows: []row{supersededRow, mainRow(2)},
		},
		{
			name: "a vote: the program goes on with none of them",
			play: func(r *rig) {
				plan := r.chat("plan", user("task"))
				r.chat("4", user("vote"))
				r.chat("5", user("vote"))
				r.chat("done", user("task"), plan, user("go on"))
			},
			rows: []row{mainRow(2), subagentRow("1", 1), subagentRow("2", 1)},
		},
		{
			name: "a vote whose first reply comes before the other requests",
			play: func(r *rig) {
				r.chat("4", user("vote"))
				second := r.start(body(user("vote")))
				third := r.start(body(user("vote")))
				second.reply("5")
				third.reply("5")
			},
			rows: []row{mainRow(1), subagentRow("1", 1), subagentRow("2", 1)},
		},
		{
			name: "a parallel request of another agent is no vote",
			play: func(r *rig) {
				sub := r.start(body(user("task")), named("sub")...)
				r.chat("bad", user("task"))
				sub.reply("other")
				r.chat("good", user("task"))
			},
			rows: []row{mainRow(1), supersededRow, subagentRow("sub", 1)},
		},
		{
			name: "the program quotes the first reply",
			play: func(r *rig) {
				r.chat(draft, user("task"))
				second := r.chat("Another one.", user("task"))
				r.chat("done", user("task"), second, user("Compare it with: "+draft))
			},
			rows: []row{mainRow(2), subagentRow("1", 1)},
		},
		{
			name: "the first reply only repeats the request",
			play: func(r *rig) {
				r.chat(draft, user(draft))
				r.chat("good", user(draft))
			},
			rows: []row{supersededRow, mainRow(1)},
		},
		{
			name: "the second reply never arrives",
			play: func(r *rig) {
				r.chat("first", user("task"))
				r.askAndLose("second", body(user("task")))
			},
			rows: []row{{agent: "1", turns: 1, notTrained: "undelivered"}, mainRow(1)},
		},
		{
			name: "a reply comes back although its connection broke",
			play: func(r *rig) {
				r.askAndLose("first", body(user("task")))
				r.chat("done", user("task"), assistant("first"), user("on"))
			},
			rows: []row{mainRow(2)},
		},
	} {
		t.Run(c.name, func(t *testing.T) {
			r := open(t)
			c.play(r)
			require.Equal(t, c.rows, r.end().rows())
		})
	}
}

// Two equal requests get the text "ok". The program drops the reasoning, so only the next prompt shows which
// of the replies was continued.
func TestWhichOfTwoEqualRepliesIsContinued(t *testing.T) {
	const older, newer = "<think>OLDER</think>ok", "<think>NEWER</think>ok"
	hi := body(user("hi"))
	next := body(user("hi"), assistant("ok"), user("on"))
	for _, c := range []struct {
		name string
		play func(*rig)
		want string
	}{
		{"the newer one", func(r *rig) {
			r.ask(older, hi)
			r.ask(newer, hi)
			r.ask("b", next)
		}, "NEWER"},
		{"that of the same agent", func(r *rig) {
			r.ask(older, hi, named("a")...)
			r.ask(newer, hi, named("b")...)
			r.ask("b", next, named("a")...)
		}, "OLDER"},
		{"the one that has arrived", func(r *rig) {
			r.ask(older, hi)
			r.askAndLose(newer, hi)
			r.ask("b", next)
		}, "OLDER"},
		{"the one that nobody has continued", func(r *rig) {
			r.ask(older, hi)
			r.ask(newer, hi)
			r.chat("b", user("hi"), assistant("ok"), user("elsewhere"))
			r.ask("b", next)
		}, "OLDER"},
		{"the one that the id of a call names", func(r *rig) {
			reply := r.ask(older+call("{}"), hi)
			r.ask(newer+call("{}"), hi)
			r.chat("b", user("hi"), with(reply, "reasoning_content", nil), result(reply, 0, "ok"))
		}, "OLDER"},
		{"the one that the id of a call names, also after an edit", func(r *rig) {
			reply := r.ask(older+call("{}")+call("{}"), hi)
			r.ask(newer+call("{}")+call("{}"), hi)
			r.chat("b", user("hi"), with(assistant("ok"), "tool_calls", []obj{callOf(reply, 0)}), result(reply, 0, "ok"))
		}, "OLDER"},
	} {
		t.Run(c.name, func(t *testing.T) {
			r := open(t)
			c.play(r)
			require.Contains(t, r.prompt(), c.want)
			r.end()
		})
	}
}
