package jobs

import (
	"bytes"
	"context"
	"encoding/base64"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"focus/cmd"
	"focus/internal/sandbox/sandboxtest"
	"focus/internal/testkit/slowtest"
	"focus/internal/turn/picture/picturetest"
	"focus/policy"
	"focus/policy/render"
	"focus/policy/scripted"
	"focus/policy/tinylm"
	"focus/rollout"
)

// tasksWithPictures returns a file of two tasks that differ only in their pictures, which have one size.
func tasksWithPictures(t *testing.T) string {
	var rows []byte
	for n := range 2 {
		url := "data:image/png;base64," + base64.StdEncoding.EncodeToString(picturetest.PNG(t, 64, 64, n))
		rows = fmt.Appendf(rows, `{"id": "%d", "prompt": "Look at <image> and say what it is.", "images": [%q], "test": "true"}`+"\n", n, url)
	}
	file := filepath.Join(t.TempDir(), "tasks.jsonl")
	require.NoError(t, os.WriteFile(file, rows, 0o600))
	return file
}

// requireOwnPictures checks that each task of [tasksWithPictures] has one row with a reward and with its picture.
func requireOwnPictures(t *testing.T, dir string) {
	rows := samplesIn(t, dir)
	require.Len(t, rows, 2)
	want := map[rollout.TaskID]string{"0": picturetest.New(t, 64, 64, 0).SHA256, "1": picturetest.New(t, 64, 64, 1).SHA256}
	for _, row := range rows {
		assert.NotNil(t, row.Reward)
		require.Len(t, row.Pictures, 1)
		assert.Equal(t, want[row.TaskID], row.Pictures[0].SHA256)
	}
}

func TestAProgramPlaysATaskFileWithPictures(t *testing.T) {
	slowtest.Mark(t)
	slowtest.NeedPython(t)
	program := filepath.Join(t.TempDir(), "agent.py")
	require.NoError(t, os.WriteFile(program, []byte(`
import json, urllib.request

async def play(messages, base_url, api_key):
    request = urllib.request.Request(base_url + "/chat/completions", json.dumps({"messages": messages}).encode(), {"Authorization": "Bearer " + api_key})
    urllib.request.build_opener(urllib.request.ProxyHandler({})).open(request).read()
    return 1
`), 0o600))
	g := newGallery(t)
	file := jobFile(t, fmt.Sprintf("tasks: %s\nplayer: {kind: program, path: %s}\npolicy: %s\nsearch: {kind: group, size: 1}",
		tasksWithPictures(t), program, g.section(g.server, "")))
	dir := newDir(t)
	want := g.ran(file, dir).Verified.Digest
	requireOwnPictures(t, dir)

	assert.Equal(t, want, g.ran(file, newDir(t), "--reuse", dir).Verified.Digest)
	assert.Equal(t, 2, g.requests())
}

// pictureOpener is a policy that opens the file which its prompt names, and answers when it sees a picture.
type pictureOpener struct{ *scripted.Policy }

func newPictureOpener(t *testing.T, tool, key string) pictureOpener {
	chat, err := render.Load(picturetest.Model(t, tinylm.Bundled()), render.Options{})
	require.NoError(t, err)
	chat.ExpandPicturesWith(func(p rollout.Picture) ([]rollout.TokenID, error) { return picturetest.Expand(p.Width, p.Height), nil })
	named := regexp.MustCompile(`\[picture: (\S+)\]`)
	p := scripted.NewWindow(func(_ context.Context, c scripted.Call) ([]rollout.TokenID, error) {
		prompt, _ := chat.Decode(c.Prompt.Tokens.Slice())
		reply := "A square."
		if file := named.FindStringSubmatch(prompt); file != nil && !strings.Contains(prompt, "I open it.") {
			reply = "I open it.\n" + hermesCall(tool, fmt.Sprintf(`{%q: %q}`, key, file[1]))
		}
		return append(chat.Encode(reply), chat.StopIDs()[0]), nil
	}, 200_000)
	p.Chat = chat
	return pictureOpener{p}
}

func (p pictureOpener) Abilities() policy.Abilities {
	a := p.Policy.Abilities()
	a.CheckPictures = func(context.Context) error { return nil }
	_, a.PictureIDs, _ = p.PictureMark()
	return a
}

func TestKnownAgentsShowThePicturesOfATask(t *testing.T) {
	if os.Getenv("FOCUS_AGENTS") == "" {
		t.Skip("set FOCUS_AGENTS=1, with claude, codex, opencode and pi in the PATH")
	}
	sandboxtest.Need(t)
	for _, c := range []struct{ agent, tool, key string }{
		{"claude-code", "Read", "file_path"}, {"codex", "view_image", "path"}, {"opencode", "read", "filePath"}, {"pi", "read", "path"},
	} {
		t.Run(c.agent, func(t *testing.T) {
			r := cmd.Builtin()
			cmd.RegisterPolicy(r, "scripted", "", func(none) (policy.Policy, error) { return newPictureOpener(t, c.tool, c.key), nil })
			file := jobFile(t, fmt.Sprintf("tasks: %s\nenv: terminal\nplayer: {kind: program, agent: %s}\npolicy: {kind: scripted}\nsearch: {kind: group, size: 1}",
				tasksWithPictures(t), c.agent))
			var out bytes.Buffer
			dir := newDir(t)
			require.Equal(t, cmd.ExitDone, cmd.Run(t.Context(), r, []string{"run", "--quiet", "--out", dir, file}, &out, &out), "%s", &out)
			t.Log(&out)
			requireOwnPictures(t, dir)
		})
	}
}

func TestAnAgentThatShowsNoPicturesIsRefusedAtTheStart(t *testing.T) {
	slowtest.Mark(t)
	sandboxtest.Need(t)
	g := newGallery(t)
	dir := newDir(t)
	code, _, errs := g.focus(t.Context(), "run", g.fileJob("env: terminal\nplayer: {kind: program, agent: mini-swe-agent}\ntasks: "+tasksWithPictures(t)), "--out", dir)
	require.Equal(t, cmd.ExitRefused, code, errs)
	require.Contains(t, errs, "mini-swe-agent cannot show one")
	require.NoDirExists(t, dir)
}
