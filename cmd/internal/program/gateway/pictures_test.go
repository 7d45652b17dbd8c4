package gateway

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/tidwall/gjson"

	"focus/agent"
	"focus/internal/batch/facts"
	"focus/internal/fault/blame"
	"focus/internal/turn/picture"
	"focus/internal/turn/picture/picturetest"
	"focus/policy"
	"focus/policy/scripted"
	"focus/rollout"
)

func TestPicturesOfUsersAndToolsStandInOneRow(t *testing.T) {
	schema := obj{"type": "object"}
	for name, play := range map[string]func(r *pictureRig){
		"Chat Completions": func(r *pictureRig) {
			question := user([]obj{textPart("A"), textPart("B"), chatPicture(dataURL(t, 1)), textPart("C")})
			first := r.reply(call("{}"), body(question))
			r.reply("b", body(question, first, with(result(first, 0, ""), "content", []obj{textPart("D"), chatPicture(encoded(t, 2))})))
		},
		"Messages": func(r *pictureRig) {
			request := obj{"tools": []obj{{"name": "f", "input_schema": schema}}}
			question := user([]obj{textPart("A"), textPart("B"), anthropicPicture(t, 1), textPart("C")})
			first := r.request(messagesPath, call("{}"), with(request, "messages", []obj{question}))
			result := user([]obj{{"type": "tool_result", "tool_use_id": first.Get("content.0.id").Str, "content": []obj{textPart("D"), anthropicPicture(t, 2)}}})
			r.request(messagesPath, "b", with(request, "messages", []obj{question, assistant(first.Get("content").Value()), result}))
		},
		"a thread": func(r *pictureRig) {
			question := user([]obj{textPart("A"), textPart("B"), anthropicPicture(t, 1), textPart("C")})
			first := r.request(messagesPath, call("{}"), obj{"thread": obj{"type": "create"}, "tools": []obj{{"name": "f", "input_schema": schema}}, "messages": []obj{question}})
			result := user([]obj{{"type": "tool_result", "tool_use_id": first.Get("content.0.id").Str, "content": []obj{textPart("D"), anthropicPicture(t, 2)}}})
			r.request(messagesPath, "b", obj{"thread": obj{"type": "continue", "previous_message_id": first.Get("id").Str}, "messages": []obj{result}})
		},
		"a previous response": func(r *pictureRig) {
			request := obj{"tools": []obj{{"type": "function", "name": "f"}}}
			question := user([]obj{textPart("A"), textPart("B"), inputPicture(dataURL(t, 1)), textPart("C")})
			first := r.request(responsesPath, call("{}"), with(request, "input", []obj{question}))
			result := obj{"type": "function_call_output", "call_id": first.Get("output.0.call_id").Str, "output": []obj{textPart("D"), inputPicture(dataURL(t, 2))}}
			r.request(responsesPath, "b", with(with(request, "previous_response_id", first.Get("id").Str), "input", []obj{result}))
		},
		"references to stored items": func(r *pictureRig) {
			request := obj{"tools": []obj{{"type": "function", "name": "f"}}}
			question := user([]obj{textPart("A"), textPart("B"), inputPicture(dataURL(t, 1)), textPart("C")})
			first := r.request(responsesPath, call("{}"), with(request, "input", []obj{question}))
			listed := r.get(responsesPath + "/" + first.Get("id").Str + "/input_items").Get("data.0")
			require.Equal(t, dataURL(t, 1), listed.Get("content.2.image_url").Str)
			result := obj{"type": "function_call_output", "call_id": first.Get("output.0.call_id").Str, "output": []obj{textPart("D"), inputPicture(dataURL(t, 2))}}
			r.request(responsesPath, "b", with(request, "input", []obj{{"id": listed.Get("id").Str}, {"id": first.Get("output.0.id").Str}, result}))
			require.NotContains(t, fmt.Sprint(&r.session.responses), encoded(t, 1)[:40], "the store keeps no base64")
		},
	} {
		t.Run(name, func(t *testing.T) {
			r := openWithPictures(t)
			play(r)
			require.Regexp(t, `\|user A B\{1\}C\|assistant .*\|tool D\{2\}\|assistant $`, r.prompt())
			f := r.end()
			require.Equal(t, []row{mainRow(2)}, f.rows())
			require.Equal(t, []int{2}, picturesOfRows(f))
			require.NotContains(t, f.Counts, "ignored.image")
		})
	}
}

func (r *pictureRig) get(path string) gjson.Result {
	request := httptest.NewRequest(http.MethodGet, r.session.Path()+path, nil)
	request.Header.Set("Authorization", "Bearer "+r.session.Key())
	w := httptest.NewRecorder()
	r.gateway.route(w, request, "")
	require.Equal(r, http.StatusOK, w.Code, w.Body.String())
	return gjson.Parse(w.Body.String())
}

func TestTheCountOfTokensHasThePictures(t *testing.T) {
	r := openWithPictures(t)
	for path, request := range map[string]obj{
		messagesPath:  {"messages": []obj{user([]obj{anthropicPicture(t, 1)})}},
		responsesPath: {"input": []obj{user([]obj{inputPicture(dataURL(t, 1))})}},
	} {
		counted := r.request(path+map[string]string{messagesPath: "/count_tokens", responsesPath: "/input_tokens"}[path], "", request)
		used := r.request(path, "a", request).Get("usage.input_tokens").Int()
		require.Equal(t, "user {1}|assistant ", r.prompt())
		require.Equal(t, used, counted.Get("input_tokens").Int())
	}
}

func TestTwoPicturesOfOneSizeAreTwoRequests(t *testing.T) {
	seedOfLast := func(r *pictureRig) int64 {
		return r.session.scheduler.forest.turns[len(r.session.scheduler.forest.turns)-1].Turn.Sampling.Seed
	}
	r := openWithPictures(t)
	first := r.reply("left", bodyWithoutTools(showing(t, "Move.", 1)))
	status, answer := post(t.Context(), r.session, chatPath, bodyWithoutTools(showing(t, "Move.", 2)), retry...)
	require.Equal(t, http.StatusOK, status, answer)
	require.Equal(t, "user Move.{2}|assistant ", r.prompt(), "it is no retry")
	seed := seedOfLast(r)
	r.reply("up", bodyWithoutTools(showing(t, "Move.", 3), first, user("again")))
	require.Equal(t, "user Move.{3}|assistant left|user again|assistant ", r.prompt(), "the ids of the first reply have another picture before them")
	require.Zero(t, r.end().Counts["tokens.superseded"])

	r.reopen("0", nil)
	r.reply("left", bodyWithoutTools(showing(t, "Move.", 2)))
	require.Equal(t, seed, seedOfLast(r), "a seed does not depend on the pictures of other requests")
}

func TestAProgramMayDropOldScreenshots(t *testing.T) {
	r := openWithPictures(t)
	first := r.reply(call("{}"), body(user("go")))
	shot := func(reply obj, n int) obj {
		return with(result(reply, 0, ""), "content", []obj{chatPicture(dataURL(t, n))})
	}
	second := r.reply(call("{}"), body(user("go"), first, shot(first, 1)))
	third := r.reply(call("{}"), body(user("go"), first, result(first, 0, ""), second, shot(second, 2)))
	require.NotContains(t, r.prompt(), "{1}")
	r.reply("done", body(user("go"), first, result(first, 0, ""), second, shot(second, 2), third, shot(third, 3)))
	require.Regexp(t, `\{2\}.*\{3\}`, r.prompt())
	f := r.end()
	require.Equal(t, []row{mainRow(2), mainRow(2)}, f.rows())
	require.Equal(t, []int{1, 2}, picturesOfRows(f))
}

func TestPicturesStayWhenThePromptIsShaped(t *testing.T) {
	for name, c := range map[string]struct {
		change func(request obj) obj
		end    string
	}{
		"a format":      {func(o obj) obj { return with(o, "response_format", obj{"type": "json_object"}) }, "{2}  " + askForObject + "|assistant "},
		"a forced call": {func(o obj) obj { return with(o, "tool_choice", "required") }, `{2}|assistant <tool_call> {"name": "`},
		"no calls":      {func(o obj) obj { return with(o, "tool_choice", "none") }, "{2}|assistant "},
		"a prefill": {func(o obj) obj {
			return with(with(o, "messages", append(o["messages"].([]obj), assistant("So"))), "continue_final_message", true)
		}, "{2}|assistant So"},
	} {
		t.Run(name, func(t *testing.T) {
			r := openWithPictures(t)
			first := r.reply("a", body(showing(t, "A", 1)))
			r.reply("b", c.change(body(showing(t, "A", 1), first, showing(t, "B", 2))))
			require.Contains(t, r.prompt(), "user A{1}|assistant a|user B"+c.end)
			r.end()
		})
	}
}

func TestSampledIDsKeepThePicturesBeforeAndBehindThem(t *testing.T) {
	r := openWithPictures(t)
	history := []rollout.Message{rollout.User("A").WithPicture(picturetest.New(t, 64, 64, 1))}
	question, err := r.chat.Prepare(history, nil)
	require.NoError(t, err)
	earlier := question.Tokens.Append(r.chat.Encode("t")...).Append(r.chat.Encode("he")...)
	later, err := r.chat.Prepare(append(history, rollout.Assistant("the"), rollout.User("B").WithPicture(picturetest.New(t, 64, 64, 2))), nil)
	require.NoError(t, err)
	require.False(t, later.Tokens.HasPrefix(earlier), "the tokenizer splits the word in another way")

	got := r.model.withSampledIDs(later, earlier).Tokens
	require.True(t, got.HasPrefix(earlier))
	require.Equal(t, "user A{1}|assistant the|user B{2}|assistant ", r.describe(got))
}

func TestALateSystemMessageMovesNoPicture(t *testing.T) {
	r := openWithPictures(t)
	r.model.systemOnlyAtStart = true
	r.reply("a", bodyWithoutTools(showing(t, "A", 1), system("S"), showing(t, "B", 2)))
	require.Equal(t, "user A{1}  S  B{2}|assistant ", r.prompt())
}

func TestASystemMessageKeepsItsPictures(t *testing.T) {
	r := openWithPictures(t, setup{Volatile: []string{`\d+`}})
	for n, text := range []string{"At 9", "At 10"} {
		r.reply("a", bodyWithoutTools(with(showing(t, text, n), "role", "system"), user("U")))
		require.Regexp(t, fmt.Sprintf(`%s.*\{%d\}`, text, n), r.prompt())
	}
}

func TestAllMessagesShareTheBytesOfAPicture(t *testing.T) {
	r := openWithPictures(t)
	r.reply("a", bodyWithoutTools(showing(t, "A", 1)))
	r.reply("a", bodyWithoutTools(showing(t, "B", 1)))
	r.reply("a", bodyWithoutTools(user([]obj{chatPicture(encoded(t, 1))})))
	for _, turn := range r.session.scheduler.forest.turns {
		require.Same(t, r.session.scheduler.forest.turns[0].prompt.Tokens.Pictures(0)[0].File, turn.prompt.Tokens.Pictures(0)[0].File)
	}
}

func TestAPictureThatCannotBeShownCostsTheReward(t *testing.T) {
	inChat := func(parts ...obj) obj { return bodyWithoutTools(user(parts)) }
	tooMany := slices.Repeat([]obj{inputPicture(dataURL(t, 1))}, picture.MaxInRollout+1)
	for _, c := range []struct {
		what, path string
		request    obj
		name, says string
	}{
		{"an address", chatPath, inChat(chatPicture("http://127.0.0.1:1/a.png")), "image.url", "messages[0]: focus fetches nothing"},
		{"an address in Messages", messagesPath, inChat(sourcePicture(obj{"type": "url", "url": "file:///a.png"})), "image.url", "base64"},
		{"a file in Messages", messagesPath, inChat(sourcePicture(obj{"type": "file", "file_id": "f"})), "image.file_id", "keeps no files"},
		{"a file in Responses", responsesPath, obj{"input": []obj{user([]obj{{"type": "input_image", "file_id": "f"}})}}, "image.file_id", "input[0]"},
		{"a cut file", responsesPath, obj{"input": []obj{user("U"), user([]obj{inputPicture(dataURL(t, 1)[:120])})}}, "image.data", "input[1]: the PNG file is cut"},
		{"no bytes", chatPath, inChat(obj{"type": "image_url"}), "image.data", "has no picture"},
		{"a reply", chatPath, bodyWithoutTools(user("U"), assistant([]obj{chatPicture(dataURL(t, 1))}), user("U")), "image.role", "cannot have a picture"},
		{"too many", chatPath, inChat(tooMany...), "image.count", "more than 500 pictures"},
		{"too many in Responses", responsesPath, obj{"input": []obj{user(tooMany)}}, "image.count", "more than 500 pictures"},
		{"a token of pictures in Completions", "/v1/completions", obj{"prompt": []rollout.TokenID{5, picturetest.ImagePad}}, "prompt", "keeps for images"},
	} {
		t.Run(c.what, func(t *testing.T) {
			r := openWithPictures(t)
			r.reply("a", bodyWithoutTools(user("U")))
			status, answer := post(t.Context(), r.session, c.path, c.request)
			require.Equal(t, http.StatusBadRequest, status)
			require.Contains(t, gjson.Get(answer, "error.message").Str, c.says)
			s, err := r.session.Finish(rollout.StopAnswered, nil)
			require.NoError(t, err)
			require.Equal(t, facts.RefusedRequest, s.Failure.Cause)
			require.Equal(t, 1, s.Counts["refused."+c.name])
			if !strings.Contains(answer, "ignore_fields") {
				return
			}
			r = openWithPictures(t, setup{IgnoreFields: []string{c.name}})
			r.request(c.path, "a", c.request)
			require.Contains(t, r.prompt(), "[image omitted]")
			require.Equal(t, 1, r.end().Counts["ignored."+c.name])
		})
	}
}

func TestTheLimitOfPicturesCoversAPreviousResponse(t *testing.T) {
	r := openWithPictures(t)
	input := func(n int) obj {
		return obj{"input": []obj{user(slices.Repeat([]obj{inputPicture(dataURL(t, 1))}, n))}}
	}
	first := r.request(responsesPath, "a", input(1))
	status, answer := post(t.Context(), r.session, responsesPath, with(input(picture.MaxInRollout), "previous_response_id", first.Get("id").Str))
	require.Equal(t, http.StatusBadRequest, status, answer)
	r.request(responsesPath+"/input_tokens", "", input(picture.MaxInRollout))
}

func TestAModelThatReadsOnlyTextGetsANote(t *testing.T) {
	refuses := func(context.Context) error {
		return &policy.Error{Kind: policy.KindRefused, Detail: "no pictures here"}
	}
	for name, c := range map[string]struct {
		setup
		warning string
	}{
		"the embedded engine":   {setup{abilities: func(a *policy.Abilities) { a.CheckPictures = nil }}, "reads only text"},
		"a text model on vLLM":  {setup{abilities: func(a *policy.Abilities) { a.CheckPictures, a.PictureIDs = refuses, nil }}, "reads only text"},
		"a chat API for text":   {setup{abilities: func(a *policy.Abilities) { a.CheckPictures, a.ExactTokens = refuses, false }}, "no pictures here"},
		"the job wants it thus": {setup{IgnoreFields: []string{"image"}}, ""},
	} {
		t.Run(name, func(t *testing.T) {
			r := openWithPictures(t, c.setup)
			first := r.reply(call("{}"), body(user("go")))
			for range 2 {
				r.reply("b", body(user("go"), first, result(first, 0, "see"), showing(t, "A", 1)))
			}
			require.Contains(t, r.prompt(), "A [image omitted]")
			s, err := r.session.Finish(rollout.StopAnswered, nil)
			require.NoError(t, err)
			require.Equal(t, 1, s.Counts["ignored.image"])
			require.Len(t, r.warnings.Texts(), boolToInt(c.warning != ""))
			require.Contains(t, strings.Join(r.warnings.Texts(), ""), c.warning)
		})
	}
}

func TestWhoseFailureItIsIfAPictureCannotReachTheModel(t *testing.T) {
	broken := &policy.Error{Kind: policy.KindServer}
	noPictures := fmt.Errorf("%w: it expands them twice", policy.ErrNoPictures)
	for _, c := range []struct {
		name                  string
		proof, expand, sample error
		// expansionsBefore is how many work before expand is returned.
		expansionsBefore int
		want             blame.Verdict
	}{
		{name: "the proof fails", proof: errors.New("another prompt"), want: blame.Job},
		{name: "the server refuses the proof", proof: &policy.Error{Kind: policy.KindRefused}, want: blame.Job},
		{name: "the server fails during the proof", proof: broken, want: blame.Infrastructure},
		{name: "the server fails at a new size", expand: broken, want: blame.Infrastructure},
		{name: "the policy has forgotten the size", expand: broken, expansionsBefore: 1, want: blame.Infrastructure},
		{name: "the template drops the picture", expand: &policy.TemplateError{Err: noPictures}, expansionsBefore: 1, want: blame.Job},
		{name: "a later server takes none", sample: noPictures, want: blame.Job},
	} {
		t.Run(c.name, func(t *testing.T) {
			r := openWithPictures(t, setup{abilities: func(a *policy.Abilities) {
				a.CheckPictures = func(context.Context) error { return c.proof }
			}})
			first := r.reply(call("{}"), body(user("go")))
			r.expand = func(rollout.Picture) ([]rollout.TokenID, error) {
				c.expansionsBefore--
				if c.expansionsBefore < 0 {
					return picturetest.Mark(), c.expand
				}
				return picturetest.Mark(), nil
			}
			r.willRun(func(context.Context, scripted.Call) ([]rollout.TokenID, error) { return nil, c.sample })
			status, _ := post(t.Context(), r.session, chatPath, body(user("go"), first, result(first, 0, "see"), showing(t, "A", 1)))
			require.Equal(t, http.StatusInternalServerError, status)
			_, err := r.session.Finish(rollout.StopAnswered, nil)
			require.ErrorIs(t, err, cmp.Or(c.proof, c.expand, c.sample))
			require.Equal(t, c.want, blame.Of(err))
			require.Empty(t, r.warnings.Texts())
		})
	}
}

func TestASizeThatTheServerRefusesIsARefusal(t *testing.T) {
	r := openWithPictures(t)
	r.expand = func(rollout.Picture) ([]rollout.TokenID, error) {
		return nil, &policy.Error{Kind: policy.KindRefused, Server: "secret-host"}
	}
	status, answer := post(t.Context(), r.session, chatPath, body(showing(t, "A", 1)))
	require.Equal(t, http.StatusBadRequest, status)
	require.Contains(t, answer, "64×64")
	require.NotContains(t, answer, "secret-host")
}

func TestASizeThatFollowsAReplyIsTheModelsMistake(t *testing.T) {
	for name, c := range map[string]struct {
		inTask, firstRequest bool
		want                 rollout.StopReason
	}{
		"a crop":                       {want: rollout.StopRefused},
		"a picture of the task":        {inTask: true, want: rollout.StopFailed},
		"in a history without a reply": {firstRequest: true, want: rollout.StopFailed},
	} {
		t.Run(name, func(t *testing.T) {
			r := openWithPictures(t)
			if c.inTask {
				r.session.expansion.Task.Messages = []rollout.Message{rollout.User("go").WithPicture(picturetest.New(t, 64, 64, 1))}
			}
			request := body(user("go"), r.reply("crop", body(user("go"))), showing(t, "The part:", 1))
			if c.firstRequest {
				request = body(showing(t, "The part:", 1))
			}
			r.expand = func(rollout.Picture) ([]rollout.TokenID, error) { return nil, &policy.Error{Kind: policy.KindRefused} }
			status, answer := post(t.Context(), r.session, chatPath, request)
			require.Equal(t, http.StatusBadRequest, status)
			require.Contains(t, answer, "64×64")
			s, err := r.session.Finish(rollout.StopProgramFailed, &rollout.Failure{Class: rollout.FailureTask})
			require.NoError(t, err)
			require.Equal(t, c.want, s.Stop)
		})
	}
}

func TestAProgramDoesNotSeeAnOutageAtANewSize(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := openWithPictures(t)
		back := time.Now().Add(time.Minute)
		r.expand = func(rollout.Picture) ([]rollout.TokenID, error) {
			if time.Now().Before(back) {
				return nil, blame.Mark(blame.Gone, errors.New("no server"))
			}
			return picturetest.Mark(), nil
		}
		r.reply("a", body(showing(t, "A", 1)))
		require.GreaterOrEqual(t, r.session.Waited(), time.Minute)
		r.end()
	})
}

func TestATokenOfPicturesEndsTheRollout(t *testing.T) {
	for _, before := range []string{"", "I see "} {
		t.Run(before, func(t *testing.T) {
			r := openWithPictures(t)
			r.willRun(scripted.Replay(slices.Concat(r.chat.Encode(before), []rollout.TokenID{picturetest.ImagePad}, r.chat.StopIDs()[:1])))
			status, _ := post(t.Context(), r.session, chatPath, body(showing(t, "A", 1)))
			require.Equal(t, http.StatusForbidden, status)
			s, err := r.session.Finish(rollout.StopProgramFailed, &rollout.Failure{})
			require.NoError(t, err)
			require.Equal(t, rollout.StopPictureToken, s.Stop)
			require.NotContains(t, s.Last().Sampled(), picturetest.ImagePad)
		})
	}
}

func TestATokenOfPicturesUnderAnUntrainedNameCostsTheReward(t *testing.T) {
	r := openWithPictures(t, setup{Models: map[string]NamedModel{"customer": {Kind: "policy", Train: new(false)}}})
	r.reply("a", with(bodyWithoutTools(showing(t, "A", 1)), "model", "customer"))
	require.Equal(t, "user A{1}|assistant ", r.prompt())
	r.willRun(scripted.Replay([]rollout.TokenID{picturetest.ImagePad, r.chat.StopIDs()[0]}))
	post(t.Context(), r.session, chatPath, toModel("customer", user("U")))
	_, err := r.session.Finish(rollout.StopAnswered, nil)
	require.Equal(t, blame.Refused, blame.Of(err))
}

func TestABranchMustSeeThePicturesOfItsParent(t *testing.T) {
	r := openWithPictures(t)
	play := func(branch string, past Past, n int) (rollout.State, *Record, error) {
		x := agent.Expansion{Task: rollout.Task{ID: "task"}, Branch: branch, Keep: true}
		r.session = r.gateway.OpenAt(t.Context(), r.model, x, steadyWorkspace{}, past)
		first := r.reply(call("{}"), body(showing(t, "A", 1)))
		post(t.Context(), r.session, chatPath, body(showing(t, "A", 1), first, result(first, 0, "see"), showing(t, "B", n)))
		s, err := r.session.Finish(rollout.StopAnswered, nil)
		return s, r.session.Record(), err
	}
	parent, record, err := play("0", Past{}, 2)
	require.NoError(t, err)

	branch, _, err := play("1", pastOf(parent, record, 1), 2)
	require.NoError(t, err)
	require.Regexp(t, `A\{1\}.*B\{2\}`, r.describe(branch.Last().Prefix()))

	_, _, err = play("2", pastOf(parent, record, 1), 3)
	mismatch, ok := errors.AsType[*Mismatch](err)
	require.True(t, ok, err)
	require.Equal(t, "picture", mismatch.Reason)
}

func TestAnotherModelGetsPicturesAndTheLogOnlyTheirHashes(t *testing.T) {
	for name, part := range map[string]func(n int) obj{
		"a data URL":  func(n int) obj { return chatPicture(dataURL(t, n)) },
		"bare base64": func(n int) obj { return anthropicPicture(t, n) },
	} {
		t.Run(name, func(t *testing.T) {
			r, server := openWithOthers(t, agent.Config{})
			judging := func(text string, n int) program {
				return func(ask askFunc) {
					first := ask(call("{}"), body(user("go")))
					ask("", toModel("judge", user([]obj{textPart(text), part(n)})))
					ask("done", body(user("go"), first, result(first, 0, "ok")))
				}
			}
			parent, record, _, err := r.play("0", steadyWorkspace{}, Past{}, judging("took 1s", 1))
			require.NoError(t, err)
			require.Contains(t, server.got[0], encoded(t, 1))
			require.Len(t, record.Others, 1)
			require.True(t, json.Valid(record.Others[0].Body))
			require.NotContains(t, string(record.Others[0].Body), encoded(t, 1)[:40])

			_, _, _, err = r.play("1", steadyWorkspace{}, pastOf(parent, record, 1), judging("took 2s", 1))
			require.NoError(t, err)
			_, _, _, err = r.play("2", steadyWorkspace{}, pastOf(parent, record, 1), judging("took 1s", 2))
			require.ErrorContains(t, err, "none that the parent has sent")
		})
	}
}

func TestATaskIsFoundByThePromptThatNamesItsPictures(t *testing.T) {
	const prompt = "Is [picture: pictures/1.png] red?"
	r := openWithPictures(t)
	r.session.expansion.Task.Messages = []rollout.Message{rollout.User("Is ").WithPicture(picturetest.New(t, 64, 64, 1)).WithContentOf(rollout.User(" red?"))}
	r.session.NoteTaskPrompt(prompt)
	r.reply("yes", bodyWithoutTools(user(prompt)))
	r.reply("Colours", bodyWithoutTools(system("Write a title."), user("A chat.")))
	s, err := r.session.Finish(rollout.StopAnswered, nil)
	require.NoError(t, err)
	require.Equal(t, "yes", s.Messages.At(s.Messages.Len()-1).Content)
}
