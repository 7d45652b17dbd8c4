package program

import (
	"context"
	"encoding/json"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/tidwall/gjson"

	"focus/agent"
	"focus/env/python"
	"focus/internal/fault/blame"
	"focus/internal/resume/replies"
	"focus/internal/sandbox"
	"focus/internal/testkit/slowtest"
	"focus/internal/turn/picture"
	"focus/internal/turn/picture/picturetest"
	"focus/policy"
	"focus/policy/render"
	"focus/policy/scripted"
	"focus/policy/tinylm"
	"focus/rollout"
)

// seeingPolicy is a scripted policy that takes pictures.
type seeingPolicy struct{ *scripted.Policy }

func newSeeingPolicy(t *testing.T) seeingPolicy {
	chat, err := render.Load(picturetest.Model(t, tinylm.Bundled()), render.Options{})
	require.NoError(t, err)
	chat.ExpandPicturesWith(func(p rollout.Picture) ([]rollout.TokenID, error) { return picturetest.Expand(p.Width, p.Height), nil })
	p := scripted.New(scripted.Replay(append(chat.Encode("ok"), chat.StopIDs()[0])))
	p.Chat = chat
	return seeingPolicy{p}
}

func (p seeingPolicy) Abilities() policy.Abilities {
	a := p.Policy.Abilities()
	a.CheckPictures = func(context.Context) error { return nil }
	_, a.PictureIDs, _ = p.PictureMark()
	return a
}

// withPictures returns an expansion whose task has two pictures of one size.
func withPictures(t *testing.T) agent.Expansion {
	x := expansion("a", "{}")
	question := rollout.User("Is ").WithPicture(picturetest.New(t, 64, 64, 1)).WithContentOf(rollout.User(" like ")).WithPicture(picturetest.New(t, 64, 64, 2))
	x.Task.Messages = []rollout.Message{rollout.System("Look."), question}
	return x
}

func TestAFunctionSendsTheMessagesOfATaskAsTheyAre(t *testing.T) {
	slowtest.Mark(t)
	slowtest.NeedPython(t)
	file := filepath.Join(t.TempDir(), "agent.py")
	require.NoError(t, os.WriteFile(file, []byte(`
import json, urllib.request

async def play(messages, base_url, api_key):
    for history in messages, [*messages, {"role": "assistant", "content": "ok"}, messages[1]]:
        request = urllib.request.Request(base_url + "/chat/completions", json.dumps({"messages": history}).encode(), {"Authorization": "Bearer " + api_key})
        urllib.request.build_opener(urllib.request.ProxyHandler({})).open(request).read()
    return 1

async def blind(prompt, base_url, api_key):
    return 1
`), 0o600))
	host := python.New(python.Config{Workers: 1})
	defer func() { require.NoError(t, host.Close()) }()
	model := newSeeingPolicy(t)
	job := Job{Python: host, Agent: agent.Config{Policy: model}}
	r := newRig(t, Config{Path: file}, job)
	run := t.TempDir()
	play := func() rollout.State {
		log, err := replies.Open(filepath.Join(run, "log"), replies.Header{})
		require.NoError(t, err)
		defer func() { require.NoError(t, log.Close()) }()
		x := withPictures(t)
		x.Log = log.Answers(t.Context(), "a", "0")
		s, err := r.end(t.Context(), x)
		require.NoError(t, err)
		return s
	}

	played := play()
	turns := slices.Collect(played.Turns())
	want, err := model.Prepare(withPictures(t).Task.Messages, nil)
	require.NoError(t, err)
	require.True(t, want.Tokens.Equal(turns[0].Prefix()), "the prompt is that of the built-in player")
	require.Empty(t, r.warnings.Texts())

	resumed := play()
	require.EqualValues(t, 2, model.Calls())
	for i, turn := range slices.Collect(resumed.Turns()) {
		require.True(t, turns[i].Context.Equal(turn.Context))
		require.Equal(t, turns[i].Context.Unexpanded(), turn.Context.Unexpanded())
		last := turn.Conversation.Messages.At(turn.Covers - 2)
		for _, p := range []rollout.Picture{turn.Context.Pictures(0)[2*i+1].Picture, last.Pictures[1].Picture, resumed.Seed[1].Pictures[1].Picture, resumed.Messages.At(3).Pictures[1].Picture} {
			data, err := p.Bytes()
			require.NoError(t, err)
			require.Equal(t, picturetest.PNG(t, 64, 64, 2), data)
		}
	}

	require.NoError(t, os.RemoveAll(filepath.Join(run, picture.Folder)))
	_, err = play().Last().Context.Pictures(0)[0].Bytes()
	require.NoError(t, err, "a rollout whose pictures are lost is played again")

	_, err = newRig(t, Config{Path: file, Name: "blind"}, job).end(t.Context(), withPictures(t))
	require.ErrorContains(t, err, "add the parameter messages")
	require.Equal(t, blame.Job, blame.Of(err))
}

func TestACommandGetsThePicturesOfATaskAsFiles(t *testing.T) {
	r := newRig(t, Config{Command: inBash(t, `ask; cat; echo; sha256sum pictures/*; cat "$FOCUS_TASK"`)}, Job{Agent: agent.Config{Policy: newSeeingPolicy(t)}})
	x := withPictures(t)
	s, err := r.end(t.Context(), x)
	require.NoError(t, err)
	pictures := x.Task.Messages[1].Pictures
	assert.Contains(t, *s.Output, "Look.\n\nIs [picture: pictures/1.png] like [picture: pictures/2.png]\n"+
		pictures[0].SHA256+"  pictures/1.png\n"+pictures[1].SHA256+"  pictures/2.png\n")
	url, err := picture.AppendURL(nil, pictures[1].Picture)
	require.NoError(t, err)
	assert.Contains(t, *s.Output, `{"type":"image_url","image_url":{"url":"`+string(url)+`"}}]`)

	assert.Equal(t, 1, s.Counts["ignored.task_pictures"])
	require.Len(t, r.warnings.Texts(), 1)
	assert.Contains(t, r.warnings.Texts()[0], "has sent none to the policy")
}

func TestTheTaskFileOfASandboxNamesThePictures(t *testing.T) {
	p := &Player{terminal: &sandbox.TaskOpener{}}
	row, err := p.givenRow(withPictures(t).Task)
	require.NoError(t, err)
	assert.Contains(t, gjson.GetBytes(row, "prompt").Str, "Is [picture: /tmp/.agent/pictures/1.png] like")
	assert.Equal(t, "Look.", gjson.GetBytes(row, "messages.0.content").Str)
	assert.JSONEq(t, `["text", "image_url", "text", "image_url"]`, gjson.GetBytes(row, "messages.1.content.#.type").Raw)
}

func TestAnAgentThatShowsNoPicturesStopsTheJob(t *testing.T) {
	p := &Player{config: Config{Agent: "mini-swe-agent"}, command: &command{preset: miniSWEAgent}}
	_, err := p.Play(t.Context(), withPictures(t))
	assert.Equal(t, blame.Job, blame.Of(err))
	assert.ErrorContains(t, err, "tasks.ignore_media")
}

func TestATaskWithAPictureStopsTheJobOfATextModel(t *testing.T) {
	r := newRig(t, Config{Command: inBash(t, `ask`)}, Job{})
	_, err := r.Play(t.Context(), withPictures(t))
	assert.ErrorIs(t, err, policy.ErrNoPictures)
	assert.Zero(t, r.policy.Calls())
}

func TestAgentsAreToldThatTheModelTakesPictures(t *testing.T) {
	s := launchSettings{Pictures: true}
	models := pi.Launch(s).Files[".pi/agent/models.json"]
	require.True(t, json.Valid([]byte(models)))
	assert.Equal(t, "image", gjson.Get(models, "providers.focus.models.0.input.1").Str)
	config := opencode.Launch(s).Env[0][len("OPENCODE_CONFIG_CONTENT="):]
	require.True(t, json.Valid([]byte(config)))
	assert.Equal(t, "image", gjson.Get(config, "provider.focus.models.policy.modalities.input.1").Str)
}
