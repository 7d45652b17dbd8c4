package gateway

import (
	"context"
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"github.com/tidwall/gjson"

	"focus/agent"
	contexts "focus/context"
	"focus/dataset"
	"focus/policy"
	"focus/policy/render"
	"focus/policy/scripted"
	"focus/rollout"
)

const countPath = messagesPath + "/count_tokens"

func TestACountOfTokensIsTheLengthOfTheNextPrompt(t *testing.T) {
	const reasoned = "<think>hmm</think>It is"
	for _, c := range []struct {
		name, reply string
		next        []obj
		want        string
	}{
		{"reasoning that is not sent back", reasoned, []obj{assistant("It is"), user("on")}, turnsOf("user:go", "assistant:"+reasoned, "user:on")},
		{"ids that are not the encoding of their text", "abab", []obj{assistant("abab"), user("on")}, turnsOf("user:go", "assistant:abab", "user:on")},
		{"a prefill that continues a reply", reasoned, []obj{assistant("It is so")}, turnsOf("user:go") + reasoned + " so"},
		{"an edited reply", reasoned, []obj{assistant("No"), user("on")}, turnsOf("user:go", "assistant:No", "user:on")},
	} {
		t.Run(c.name, func(t *testing.T) {
			r := openTemplate(t, plainTemplate, nil)
			r.request(messagesPath, c.reply, bodyWithoutTools(user("go")))
			next := bodyWithoutTools(append([]obj{user("go")}, c.next...)...)
			status, counted := post(t.Context(), r.session, countPath, next)
			require.Equal(t, http.StatusOK, status, counted)
			used := r.request(messagesPath, "ok", next).Get("usage.input_tokens").Int()
			require.Equal(t, c.want, r.prompt())
			require.Equal(t, used, gjson.Get(counted, "input_tokens").Int())
		})
	}
}

// forgetfulTemplate drops the reasoning before the last question, as that of Qwen3 does.
const forgetfulTemplate = toolsPart + `{% set ns = namespace(last=0) %}{% for m in messages %}{% if m.role == 'user' %}` +
	`{% set ns.last = loop.index0 %}{% endif %}{% endfor %}{% for m in messages %}<|im_start|>{{ m.role }}:` +
	`{% if m.reasoning_content and loop.index0 > ns.last %}<think>{{ m.reasoning_content }}</think>{% endif %}` +
	`{{ m.content }}` + callsPart + `<|im_end|>{% endfor %}` + headerPart

// countingProgram is a program that can count tokens before each of its requests.
type countingProgram struct {
	*templateRig
	// With the history fail, the program sends no second question, and only counts some.
	history render.History
	// steps decides the requests for a reply. extras decides the counts, and is nil in a play without any.
	steps, extras *rand.Rand
	// answers has what the program got for each request for a reply.
	answers []string
}

// openCounting returns a program whose model reasons, and writes a text that depends on its seed.
func openCounting(t *testing.T, history render.History, m contexts.Manager, seed uint64) *countingProgram {
	r := openTemplate(t, forgetfulTemplate, nil)
	template, err := render.NewTemplate(r.vocabulary, render.Safe, render.Source{Text: forgetfulTemplate})
	require.NoError(t, err)
	r.policy.Chat, err = render.NewChat(template, r.vocabulary, history)
	require.NoError(t, err)
	r.model, err = NewModel(agent.Config{Policy: r.policy, MaxSteps: 100, Context: m}, Rules{Volatile: []string{`at \d+`}})
	require.NoError(t, err)
	r.session = r.gateway.OpenAt(t.Context(), r.model, agent.Expansion{Task: rollout.Task{ID: "task"}, Branch: "0"}, steadyWorkspace{}, Past{})
	r.willRun(func(_ context.Context, c scripted.Call) ([]rollout.TokenID, error) {
		text := fmt.Sprintf("<think>hmm</think>It is %03d.", uint64(c.Sampling.Seed)%1000)
		prompt, _ := r.chat.Decode(c.Prompt.Tokens.Slice())
		switch {
		case c.Prompt.Prefill > 0:
			text = " and more."
		case !strings.Contains(prompt, askForNotes) && (history == render.Fail || c.Sampling.Seed%5 != 0):
			text += call("{}")
		}
		return append(r.chat.Encode(text), r.chat.StopIDs()[0]), nil
	})
	return &countingProgram{templateRig: r, history: history, steps: rand.New(rand.NewPCG(seed, 0))}
}

// requestAt returns a request of Messages whose system prompt has a clock.
func requestAt(clock int, history ...obj) obj {
	return obj{"system": fmt.Sprint("It is at ", clock), "messages": history, "tools": []obj{{"name": "f", "input_schema": obj{}}}}
}

// behind returns a history with the reply of an answer, and a text as the result of its call or as a question.
func behind(history []obj, answer, text string) []obj {
	next := user(text)
	if id := gjson.Get(answer, `content.#(type=="tool_use").id`); id.Exists() {
		next = user([]obj{{"type": "tool_result", "tool_use_id": id.String(), "content": text}})
	}
	return append(slices.Clip(history), assistant(gjson.Get(answer, "content").Value()), next)
}

// play sends eight requests. Most go on from the last one, and some repeat it, edit it or continue its reply.
func (p *countingProgram) play() finished {
	history := []obj{user("Solve it.")}
	// unsent has requests that the program could have sent.
	unsent := []obj{requestAt(1234567, history...), bodyWithoutTools(user(strings.Repeat("a file ", 4000)))}
	for i := range 8 {
		request := requestAt(i, history...)
		counted := p.countSome(request, unsent)
		answer := p.answerTo(messagesPath, request).Raw
		p.answers = append(p.answers, answer)
		for _, tokens := range counted {
			require.Equal(p, gjson.Get(answer, "usage.input_tokens").Int(), tokens, "request %d", i)
		}
		prefill := append(slices.Clip(history), assistant(gjson.Get(answer, `content.#(type=="text").text`).String()+" So"))
		unsent = append(unsent,
			with(request, "temperature", 0.5),
			requestAt(i, prefill...),
			requestAt(i, behind(history, answer, page(99))...),
			requestAt(i, append(behind(history, answer, "ok"), user("A question."))...))
		switch p.steps.IntN(12) {
		case 0: // the same request follows
		case 1:
			history = slices.Concat([]obj{user(fmt.Sprint("Solve part ", i))}, behind(history, answer, "ok")[1:])
		case 2:
			if history[len(history)-1]["role"] == "user" && p.history != render.Fail {
				history = prefill
			}
		default:
			history = behind(history, answer, page(i)[:150])
		}
	}
	return p.end()
}

// countSome counts the next request or unsent ones, and returns the counts of the next one.
func (p *countingProgram) countSome(next obj, unsent []obj) (counted []int64) {
	for p.extras != nil && p.extras.IntN(3) > 0 {
		if p.extras.IntN(2) == 0 {
			counted = append(counted, p.answerTo(countPath, next).Get("input_tokens").Int())
		} else {
			// The newest ones come most often, because they are about replies whose use is still open.
			p.answerTo(countPath, unsent[len(unsent)-1-p.extras.IntN(1+p.extras.IntN(len(unsent)))])
		}
	}
	return counted
}

// rowsOfRequests returns the tokens, masks and rewards of all rows except the notes that nobody has read.
func (f finished) rowsOfRequests() (rows []string) {
	for _, s := range f.samples {
		if s.Kind != dataset.KindFold || !s.Unused() {
			rows = append(rows, fmt.Sprint(s.Agent, s.Kind, s.Info.Invalid, *s.Reward, *s.Return, s.TokenIDs, s.LossMask))
		}
	}
	return rows
}

func TestCountsOfTokensLeaveTheRolloutAsItIs(t *testing.T) {
	recent, err := contexts.NewKeepRecent(1, contexts.PromptTokens{Max: 500})
	require.NoError(t, err)
	for name, m := range map[string]contexts.Manager{
		"no manager":     nil,
		"no notes":       recent,
		"notes":          summarizer(t, contexts.SummarizeConfig{MaxPromptTokens: 500}),
		"notes in place": summarizer(t, contexts.SummarizeConfig{MaxPromptTokens: 500, InPlace: true}),
	} {
		for seed := range uint64(6) {
			history := []render.History{render.Keep, render.Fork, render.Fail}[seed%3]
			t.Run(fmt.Sprint(name, ", ", history, ", seed ", seed), func(t *testing.T) {
				plain, counting := openCounting(t, history, m, seed), openCounting(t, history, m, seed)
				counting.extras = rand.New(rand.NewPCG(seed, 1))
				want, got := plain.play(), counting.play()
				require.Equal(t, plain.answers, counting.answers)
				require.Equal(t, want.rowsOfRequests(), got.rowsOfRequests())
				require.Equal(t, want.Reason(), got.Reason())
				require.Equal(t, want.Failure, got.Failure)
				require.Equal(t, want.Truncated, got.Truncated)
				require.Equal(t, want.Messages.From(0), got.Messages.From(0))
				require.Equal(t, observed(want.State), observed(got.State))
				require.Equal(t, want.Scores(), got.Scores())
				require.Equal(t, want.Folds(), got.Folds())
				require.Equal(t, m != nil, want.Rewrites.Len() > 0, "the manager acts")
				require.Equal(t, want.Rewrites.Len(), got.Rewrites.Len())
				require.Len(t, counting.session.Record().Forks(slices.Collect(got.Turns())), len(plain.session.Record().Forks(slices.Collect(want.Turns()))))
				if strings.HasPrefix(name, "notes") {
					// Only notes can give the folded length, so a count leaves them behind if its request never comes.
					for _, key := range []string{"rows", "tokens.undelivered"} {
						delete(want.Counts, key)
						delete(got.Counts, key)
					}
				}
				require.Equal(t, want.Counts, got.Counts)
			})
		}
	}
}

func TestACountIsNotRefusedForWhatTheModelHasWritten(t *testing.T) {
	s := refusalSetup()
	s.abilities = func(a *policy.Abilities) { a.Continue = nil }
	r := open(t, s)
	r.ask("forbidden", bodyWithoutTools(user("hi")))
	r.answerTo(countPath, bodyWithoutTools(user("hi"), assistant("forbidden"), user("on")))
	require.Equal(t, rollout.StopAnswered, r.end().Reason())
}

func TestNotesForAMereCountAreNoFoldAndBringNoPenalty(t *testing.T) {
	for _, notes := range []string{usualNotes, ""} {
		r := openFolded(t, summarizer(t, contexts.SummarizeConfig{}))
		r.willRun(reader(notes))
		history := []obj{user("Solve it.")}
		answer := r.answerTo(messagesPath, requestAt(0, history...)).Raw
		r.answerTo(countPath, requestAt(0, behind(history, answer, strings.Repeat("x", foldAbove))...))
		f := r.end()
		require.NotEmpty(t, f.foldTurns())
		require.False(t, slices.ContainsFunc(f.foldTurns(), func(turn *rollout.Turn) bool { return turn.Accepted }))
		require.Zero(t, f.Scores().Penalty)
		requireWritable(t, buildRows(t, f.State))
	}
}

func TestACountIsFoldedIfOnlyItsPrefillFillsTheWindow(t *testing.T) {
	recent, err := contexts.NewKeepRecent(1, contexts.PromptTokens{Max: 100_000})
	require.NoError(t, err)
	r := openFolded(t, recent)
	history := []obj{user("Solve it.")}
	for range 2 {
		history = behind(history, r.answerTo(messagesPath, requestAt(0, history...)).Raw, strings.Repeat("x", 1500))
	}
	request := requestAt(0, append(history, assistant(strings.Repeat("y", 1000)))...)
	counted := r.answerTo(countPath, request).Get("input_tokens").Int()
	require.Equal(t, r.answerTo(messagesPath, request).Get("usage.input_tokens").Int(), counted)
}

func TestACountUsesNoReply(t *testing.T) {
	for _, counted := range [][]obj{{user("go"), assistant("It is so")}, {user("go"), assistant("It is"), user("on")}} {
		r := openTemplate(t, plainTemplate, nil)
		r.reply("It is", bodyWithoutTools(user("go")))
		r.answerTo(countPath, bodyWithoutTools(counted...))
		r.reply("No", bodyWithoutTools(user("go")))
		require.Equal(t, []row{supersededRow, mainRow(1)}, r.end().rows())
	}
}

func TestACountForAJudgeShowsItNoDraft(t *testing.T) {
	r, _ := openWithOthers(t, agent.Config{})
	r.chat("the first draft", user("go"))
	r.answerTo(countPath, toModel("judge", user("Rate: the first draft")))
	r.chat("the second draft", user("go"))
	require.Equal(t, []row{supersededRow, mainRow(1)}, r.end().rows())
}
