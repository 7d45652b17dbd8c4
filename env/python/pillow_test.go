package python

import (
	"bytes"
	"encoding/base64"
	"fmt"
	"image"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"focus/env"
	"focus/env/reward"
	"focus/internal/turn/picture/picturetest"
	"focus/rollout"
)

const pillow = `
import io
from PIL import Image

def palette(**info):
    image = Image.new("P", (2, 1), 1)
    image.putpalette([0, 0, 0, 10, 20, 30])
    image.info.update(info)
    return image

def saved(kind, cut=None, **options):
    image = Image.new("RGB", (2, 1), (10, 20, 30))
    image.putpixel((1, 0), (200, 0, 0))
    file = io.BytesIO()
    image.save(file, kind, **options)
    return Image.open(io.BytesIO(file.getvalue()[:cut]))

def turned():
    exif = Image.Exif()
    exif[0x0112] = 8
    return saved("PNG", exif=exif)

def closed():
    image = saved("PNG")
    image.close()
    return image
`

func TestRealPillowImagesKeepTheirPixels(t *testing.T) {
	w := open(t, hostWithPackages(t), EnvConfig{Path: file(t, "env.py", pillow+evalTools)})
	assert.Equal(t, env.ByFork, w.Abilities().Branching())
	// Each value is the width, and then the colour of the first pixel.
	for expression, want := range map[string][4]uint32{
		`Image.new("RGB", (2, 1), (10, 20, 30))`:     {2, 10, 20, 30},
		`Image.new("RGBA", (2, 1), (0, 0, 255, 51))`: {2, 204, 204, 255},
		`Image.new("LA", (2, 1), (0, 0))`:            {2, 255, 255, 255},
		`Image.new("L", (2, 1), 77)`:                 {2, 77, 77, 77},
		`Image.new("1", (2, 1), 1)`:                  {2, 255, 255, 255},
		`Image.new("I;16", (2, 1), 0x4040)`:          {2, 64, 64, 64},
		`Image.new("I;16B", (2, 1), 0x4040)`:         {2, 64, 64, 64},
		`Image.new("I;16L", (2, 1), 0x4040)`:         {2, 64, 64, 64},
		`Image.new("I", (2, 1), 0x4040)`:             {2, 64, 64, 64},
		`Image.new("I", (2, 1), 77)`:                 {2, 77, 77, 77},
		`Image.new("F", (2, 1), 77.0)`:               {2, 77, 77, 77},
		`Image.new("CMYK", (2, 1), (255, 0, 0, 0))`:  {2, 0, 255, 255},
		`Image.new("HSV", (2, 1), (0, 255, 255))`:    {2, 255, 0, 0},
		`palette()`:               {2, 10, 20, 30},
		`palette(transparency=1)`: {2, 255, 255, 255},
		`saved("TIFF")`:           {2, 10, 20, 30},
		`turned()`:                {1, 200, 0, 0},
		`[{"type": "image", "image": saved("PNG")}]`: {2, 10, 20, 30},
	} {
		tr, err := firstStep(t, w, look(expression))
		require.NoError(t, err, expression)
		require.Len(t, tr.Observations[0].Pictures, 1, "%s: %s", expression, tr.Observations[0].Content)
		assert.Equal(t, want, widthAndColour(t, tr.Observations[0].Pictures[0].Picture), expression)
	}
	for expression, ofModel := range map[string]bool{
		`saved("PNG").crop((0, 0, 0, 0))`: true, `saved("PNG", 45) # a.png`: true, `saved("PNG", 45)`: false, `closed() # a.png`: false,
	} {
		_, err := firstStep(t, w, look(expression))
		assert.Equal(t, ofModel, err == nil, "%s: %v", expression, err)
	}
}

func widthAndColour(t *testing.T, p rollout.Picture) [4]uint32 {
	data, err := p.Bytes()
	require.NoError(t, err)
	pixels, _, err := image.Decode(bytes.NewReader(data))
	require.NoError(t, err)
	r, g, b, _ := pixels.At(0, 0).RGBA()
	return [4]uint32{uint32(p.Width), r >> 8, g >> 8, b >> 8}
}

// withPictures returns two samples. Their prompts have the red value 1, and their tool results 2 and 3.
func withPictures(t *testing.T) []reward.Sample {
	all := samples("a", "b")
	for i := range all {
		all[i].Prompt[0] = all[i].Prompt[0].WithPicture(picturetest.New(t, 4, 4, 1))
		all[i].Completion = append(all[i].Completion, rollout.User("").WithPicture(picturetest.New(t, 4, 4, 2+i)))
	}
	return all
}

const digits = "def _digits(images): return int(''.join(str(image.getpixel((0, 0))[0]) for image in images))\n"

func TestRealRewardGetsPictures(t *testing.T) {
	h := hostWithPackages(t)
	for _, code := range []string{
		"def score(response, pictures): return _digits(pictures)",
		"def score(completions, pictures, **more): return [_digits(one) for one in pictures]",
		"def compute_score(data_source, solution_str, ground_truth, pictures=None): return _digits(pictures)",
		"def score(args, sample, pictures): return _digits(pictures)",
		"def score(args, samples, pictures): return [_digits(one) for one in pictures]",
		"def score(task_info, action, pictures): return _digits(pictures)",
	} {
		r, all := load(t, h, digits+code), withPictures(t)
		require.NoError(t, r.Check([]rollout.Task{all[0].Task}), code)
		assert.Equal(t, []any{12.0, 13.0}, results(t, r.Score(t.Context(), all)), code)
	}
}

// taskWithColumns has the red values 1 in its prompt, 2 and 3 in the column images, and 4 in the column text_.
func taskWithColumns(t *testing.T) rollout.Task {
	url := func(seed int) string {
		return "data:image/png;base64," + base64.StdEncoding.EncodeToString(picturetest.PNG(t, 4, 4, seed))
	}
	task := boxTask(0)
	task.Messages[0] = task.Messages[0].WithPicture(picturetest.New(t, 4, 4, 1))
	task.Row = fmt.Appendf(nil, `{"images":[{"bytes":%q,"path":null},{"bytes":%q,"path":"b.png"}],"text_":%q}`, url(2), url(3), url(4))
	return task
}

func TestRealColumnsOfPicturesAreImages(t *testing.T) {
	h, task := hostWithPackages(t), taskWithColumns(t)
	all := samples("a")
	all[0].Task = task
	for code, want := range map[string]float64{
		"def score(response, images, text_): return _digits([*images, text_])": 234,
		"def score(response, row): return _digits(row['images'])":              23,
		"def score(completions, **more): return [_digits(more['images'][0])]":  23,
	} {
		assert.Equal(t, []any{want}, results(t, load(t, h, digits+code).Score(t.Context(), all)), code)
	}
	main := file(t, "main.py", digits+"from picking import first\ndef score(completions, **more): return [_digits(first(more))]")
	require.NoError(t, os.WriteFile(filepath.Join(filepath.Dir(main), "picking.py"), []byte("def first(more): return more['images'][0]"), 0o600))
	helped, err := h.Reward(t.Context(), RewardConfig{Path: main})
	require.NoError(t, err)
	assert.Equal(t, []any{23.0}, results(t, helped.Score(t.Context(), all)), "only another module names the column")

	all[0].Task.Messages = nil
	r := load(t, h, digits+"def score(response, images, text_): return _digits(images) * text_.startswith('data:')")
	assert.Equal(t, []any{23.0}, results(t, r.Score(t.Context(), all)), "a text stays one if the task has no pictures")

	w := h.Env(EnvConfig{Path: file(t, "env.py", digits+`
class Env:
    def reset(self, pictures, images, **more):
        self.images = [*pictures, *images, more["text_"]]
    def step(self, text):
        return str(_digits(self.images)), 0, False
`)}, 1)
	require.NoError(t, w.Abilities().Probe(t.Context()))
	require.NoError(t, w.Abilities().CheckTask(t.Context(), task))
	require.Equal(t, env.ByFork, w.Abilities().Branching())
	start, err := w.Reset(t.Context(), task)
	require.NoError(t, err)
	branch, err := w.fork(t.Context(), start.Session)
	require.NoError(t, err)
	_, tr, err := w.Step(t.Context(), branch, rollout.Text{Content: "go"})
	require.NoError(t, err)
	assert.Equal(t, "1234", tr.Observations[0].Content)
}

// SkyRL-Gym and verifiers read the messages of the task themselves.
func TestRealPackagesKeepThePicturesOfATask(t *testing.T) {
	h, task := hostWithPackages(t), taskWithColumns(t)
	task.Row = []byte(`{"reward_spec": {"ground_truth": "4"}}`)
	w := h.Env(EnvConfig{Path: "skyrl_gym", Name: "gsm8k"}, 1)
	require.NoError(t, w.Abilities().Probe(t.Context()))
	start, err := w.Reset(t.Context(), task)
	require.NoError(t, err)
	assert.Equal(t, task.Messages, start.Messages)

	url := "data:image/png;base64," + base64.StdEncoding.EncodeToString(picturetest.PNG(t, 4, 4, 1))
	w = h.Env(EnvConfig{Path: file(t, "seeing.py", fmt.Sprintf(verifiersWithPicture, url))}, 1)
	require.NoError(t, w.Abilities().Probe(t.Context()))
	tasks, err := w.list(t.Context(), 0, 0, 1)
	require.NoError(t, err)
	start, err = w.Reset(t.Context(), tasks[0])
	require.NoError(t, err)
	assert.True(t, start.Messages[0].SameContent(task.Messages[0]), start.Messages)
	_, tr, err := w.Step(t.Context(), start.Session, rollout.Text{Content: "red"})
	require.NoError(t, err)
	require.Nil(t, tr.Failure)
	assert.Equal(t, 1.0, *tr.Outcome)
}

const verifiersWithPicture = `import verifiers.v1 as vf
__all__ = ["Colours"]
URL = %q

class Colour(vf.Task[vf.TaskData, vf.State, vf.TaskConfig]):
    @vf.reward
    async def sees(self, trace: vf.Trace) -> float:
        return float(trace.nodes[0].message.content[1].image_url.url == URL)

class Colours(vf.Taskset[Colour, vf.TasksetConfig]):
    def load(self):
        parts = [{"type": "text", "text": "Play."}, {"type": "image_url", "image_url": {"url": URL}}]
        yield Colour(vf.TaskData(prompt=[{"role": "user", "content": parts}]))
`
