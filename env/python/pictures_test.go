package python

import (
	"encoding/base64"
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"focus/env"
	"focus/internal/turn/content"
	"focus/internal/turn/picture/picturetest"
	"focus/rollout"
)

// twoPictures returns Python code that defines the files A and B, which have the same size, and a function that
// writes a message with <A> and <B> in their places.
func twoPictures(t *testing.T) (code string, shown func(rollout.Message) string) {
	code = "import base64\n"
	var names []string
	for i, name := range []string{"A", "B"} {
		code += fmt.Sprintf("%s = base64.b64decode(%q)\n", name, base64.StdEncoding.EncodeToString(picturetest.PNG(t, 4, 4, i)))
		names = append(names, "[picture "+picturetest.New(t, 4, 4, i).SHA256+"]", "<"+name+">")
	}
	code += "def url(file): return 'data:image/png;base64,' + base64.b64encode(file).decode()\n"
	return code, func(m rollout.Message) string { return strings.NewReplacer(names...).Replace(content.Comparable(m)) }
}

// The row or the reply has the expression that each method returns.
const (
	evalTools = `
class Env:
    def reset(self, first="None"):
        return eval(first)
    def look(self, code: str):
        """Look."""
        return eval(code)
    def screen(self):
        """Look at the screen."""
        return A[:-20]
    def get_reward(self):
        return 1.0
`
	evalGame = `
class Env:
    def reset(self, first="None"):
        return eval(first)
    def step(self, text):
        return eval(text), 0.5, False
`
)

func taskWithFirst(expression string) rollout.Task {
	task := boxTask(0)
	task.Row, _ = json.Marshal(map[string]string{"first": expression})
	return task
}

func look(expression string) rollout.Action {
	arguments, _ := json.Marshal(map[string]string{"code": expression})
	return calls("look", string(arguments))
}

func firstStep(t *testing.T, w *World, a rollout.Action) (*rollout.Transition, error) {
	t.Helper()
	start, err := w.Reset(t.Context(), boxTask(0))
	require.NoError(t, err)
	_, tr, err := w.Step(t.Context(), start.Session, a)
	return tr, err
}

func TestPicturesFromResetStepAndTools(t *testing.T) {
	t.Parallel()
	h := newHost(t, 1, time.Minute)
	code, shown := twoPictures(t)
	tools := open(t, h, EnvConfig{Path: file(t, "tools.py", code+evalTools)})
	game := open(t, h, EnvConfig{Path: file(t, "game.py", code+evalGame)})
	for expression, want := range map[string]string{
		`A`:                        "<A>",
		`bytearray(B)`:             "<B>",
		`["ä", B, "\ud800", A, 7]`: "ä<B>\ufffd<A>7",
		`("see", A)`:               "see<A>",
		`{"lives": 3, "view": A}`:  "lives: 3\nview: <A>",
		`[{"type": "text", "text": "x"}, {"type": "image", "image": B}]`:                                      "x<B>",
		`[{"type": "image_url", "image_url": {"url": url(A)}}, {"type": "input_image", "image_url": url(B)}]`: "<A><B>",
		`[{"type": "image", "data": base64.b64encode(B).decode(), "mimeType": "image/png"}]`:                  "<B>",
		`{"type": "image_url", "image_url": url(B)}`:                                                          "<B>",
		`b"GIF is no picture"`: "b'GIF is no picture'",
		`{"hits": [{"type": "image", "url": "https://example.com/a.png"}]}`: "{'hits': [{'type': 'image', 'url': 'https://example.com/a.png'}]}",
	} {
		for w, action := range map[*World]rollout.Action{tools: look(expression), game: rollout.Text{Content: expression}} {
			start, err := w.Reset(t.Context(), taskWithFirst(expression))
			require.NoError(t, err, expression)
			assert.Equal(t, "Play."+want, shown(start.Messages[0]), "reset: %s", expression)
			_, tr, err := w.Step(t.Context(), start.Session, action)
			require.NoError(t, err, expression)
			assert.Equal(t, want, shown(tr.Observations[0]), expression)
			assert.Nil(t, tr.Failure, expression)
		}
	}

	tr, err := firstStep(t, game, rollout.Text{Content: `[{"role": "user", "content": ["a", A]}, {"role": "user", "content": ["b", B], "pictures": 1}]`})
	require.NoError(t, err)
	assert.Equal(t, "a<A>\n\nb<B>", shown(tr.Observations[0]))

	task := taskWithFirst(`(["then", B], {"info": A})`)
	task.Messages = []rollout.Message{rollout.User("é").WithPicture(picturetest.New(t, 4, 4, 0)).WithContentOf(rollout.User("?"))}
	start, err := game.Reset(t.Context(), task)
	require.NoError(t, err)
	assert.Equal(t, "é<A>?then<B>", shown(start.Messages[0]))
	assert.Same(t, task.Messages[0].Pictures[0].File, start.Messages[0].Pictures[0].File, "all rollouts of a task share its bytes")
}

func TestWhoCausedABrokenPicture(t *testing.T) {
	t.Parallel()
	h := newHost(t, 1, time.Minute)
	code, _ := twoPictures(t)
	tools := open(t, h, EnvConfig{Path: file(t, "tools.py", code+evalTools), OnError: "zero"})
	game := open(t, h, EnvConfig{Path: file(t, "game.py", code+evalGame), OnError: "zero"})
	_, err := game.Reset(t.Context(), taskWithFirst(`A[:-20]`))
	require.ErrorContains(t, err, "reset answered with a picture that cannot be shown")
	for _, c := range []struct {
		w    *World
		a    rollout.Action
		want string
	}{
		{game, rollout.Text{Content: `A[:-20] # a.png`}, "step answered with a picture that cannot be shown: the PNG file is cut"},
		{tools, calls("screen", `{}`), "screen answered"},
		{tools, look(`A[:-20]`), "is cut"},
		{tools, look(`[A] * 501`), "more than 500 pictures"},
		{tools, look(`[{"type": "image"}]`), "its part has no picture"},
		{tools, look(`[{"type": "image", "url": "http://127.0.0.1:1/a.png"}]`), "does not fetch"},
		{tools, look(`[A, {"type": "audio"}]`), "only text and pictures"},
	} {
		_, err := firstStep(t, c.w, c.a)
		require.ErrorContains(t, err, c.want)
		assert.Equal(t, "env_bad_picture", rollout.InfrastructureFailure(err, "env").Cause)
	}
	sliver := func(width, height int) string {
		return fmt.Sprintf("base64.b64decode(%q)", base64.StdEncoding.EncodeToString(picturetest.PNG(t, width, height, 1)))
	}
	tr, err := firstStep(t, tools, look(sliver(200, 1)))
	require.NoError(t, err)
	assert.Len(t, tr.Observations[0].Pictures, 1)
	for _, expression := range []string{`A[:-20] # plot.png`, `[{"type": "image", "path": "missing.png"}]`, `A + bytes(32 << 20)`, sliver(201, 1), sliver(1, 201)} {
		tr, err := firstStep(t, tools, look(expression))
		require.NoError(t, err)
		assert.Contains(t, tr.Observations[0].Content, "[error: the picture cannot be shown")
		assert.Equal(t, env.CauseBadPicture, tr.Failure.Cause)
	}
}

func TestReplayComparesPictures(t *testing.T) {
	t.Parallel()
	code, _ := twoPictures(t)
	code += "import itertools\nCOUNT = itertools.count()\n"
	w := newHost(t, 1, time.Minute).Env(EnvConfig{Path: file(t, "game.py", code+evalGame), Branching: byReplay, Ignore: `\d+`}, 1)
	w.Folds = true
	require.NoError(t, w.Abilities().Probe(t.Context()))
	for expression, same := range map[string]bool{`[10 ** next(COUNT), A]`: true, `[[A, B][next(COUNT) % 2]]`: false} {
		action := rollout.Text{Content: expression}
		start, err := w.Reset(t.Context(), boxTask(0))
		require.NoError(t, err)
		s, first, err := w.Step(t.Context(), start.Session, action)
		require.NoError(t, err)
		second, err := firstStep(t, w, action)
		require.NoError(t, err)
		assert.Equal(t, same, w.hash(first) == w.hash(second), expression)

		_, err = firstStep(t, w, action) // so that the replay gets the other picture
		require.NoError(t, err)
		branch, err := w.fork(t.Context(), s)
		require.NoError(t, err)
		_, _, err = w.Step(t.Context(), branch, rollout.Text{Content: "1"})
		assert.Equal(t, same, err == nil, "%s: %v", expression, err)
	}
}

func TestRewardsThatDoNotAskForPictures(t *testing.T) {
	t.Parallel()
	h := newHost(t, 1, time.Minute)
	all := withPictures(t)
	all[0].Prompt[0].Pictures[0].File = nil // so reading it fails
	r := load(t, h, "def score(prompts, completions, **more): return [float(p == [{'role': 'user', 'content': '2+2?'}] and 'pictures' not in more) for p in prompts]")
	assert.Equal(t, []any{1.0, 1.0}, results(t, r.Score(t.Context(), all)))

	sent := sample{Row: taskWithColumns(t).Row}
	(&scorer{Names: []string{"response"}}).prepareRow(&sent, taskWithColumns(t))
	assert.JSONEq(t, `{"images":[{"bytes":"","path":null},{"bytes":"","path":"b.png"}],"text_":""}`, string(sent.Row))

	all[0].Task.Row = json.RawMessage(`{"pictures": 5}`)
	r = load(t, h, "def score(response, pictures): return -1 if pictures is None else pictures")
	require.NoError(t, r.Check([]rollout.Task{all[0].Task, all[1].Task}))
	assert.Equal(t, []any{5.0, -1.0}, results(t, r.Score(t.Context(), all)))
}
