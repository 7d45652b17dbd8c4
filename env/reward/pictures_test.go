package reward

import (
	"encoding/base64"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/tidwall/gjson"

	"focus/internal/turn/picture/picturetest"
	"focus/rollout"
)

// withPictures returns a sample with the pictures of the seeds 1, 2 and 1, and the data URL of a seed.
func withPictures(t *testing.T) (samples []Sample, url func(seed int) string) {
	a, b := picturetest.New(t, 4, 4, 1), picturetest.New(t, 4, 4, 2)
	s := Sample{
		Prompt:     []rollout.Message{rollout.User("Look: ").WithPicture(a)},
		Completion: []rollout.Message{rollout.User("").WithPicture(b).WithPicture(a), rollout.Assistant("red")},
	}
	return []Sample{s}, func(seed int) string {
		return "data:image/png;base64," + base64.StdEncoding.EncodeToString(picturetest.PNG(t, 4, 4, seed))
	}
}

// recording returns the address of a server that always gives this answer, and a function for its last request.
func recording(t *testing.T, answer string) (address string, last func() gjson.Result) {
	requests := make(chan []byte, 16)
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		requests <- body
		_, _ = io.WriteString(w, answer)
	}))
	t.Cleanup(server.Close)
	return server.URL, func() (request gjson.Result) {
		for len(requests) > 0 {
			request = gjson.ParseBytes(<-requests)
		}
		return request
	}
}

func TestServicesAndProgramsGetPicturesByAKey(t *testing.T) {
	samples, url := withPictures(t)
	address, last := recording(t, `{"scores": [1]}`)
	for key, want := range map[bool]string{false: "", true: url(2)} {
		service, err := HTTP(t.Context(), HTTPConfig{URL: address, Pictures: key})
		require.NoError(t, err)
		require.Nil(t, service.Score(t.Context(), samples)[0].Failure)
		require.NoError(t, service.Close())
		echo := program(t, `for r in requests: answer({"scores": [{"score": 1, **r}]})`, func(c *CommandConfig) { c.Pictures = key })
		for _, request := range []gjson.Result{last(), gjson.ParseBytes(echo.Score(t.Context(), samples)[0].Extra)} {
			assert.Equal(t, "Look: ", request.Get("samples.0.prompt.0.content").Str)
			got := request.Get("samples.0.completion.0.pictures.0")
			assert.Equal(t, picturetest.New(t, 4, 4, 2).SHA256, got.Get("sha256").Str)
			assert.Equal(t, want, got.Get("url").Str)
		}
	}
}

func TestJudgeSeesPictures(t *testing.T) {
	samples, url := withPictures(t)
	address, last := recording(t, `{"choices": [{"message": {"role": "assistant", "content": "Score: 1"}, "finish_reason": "stop"}]}`)
	samples[0].Task.Row = fmt.Appendf(nil, `{"goal":[%q,"<img src=\"%s\">"]}`, url(3), "data:image/png;base64,AA")
	samples[0].Task.Truth = json.RawMessage(`"sha256:…"`)
	samples[0].Task.Original.Truth = fmt.Appendf(nil, "%q", url(2))
	asked := func(c JudgeConfig) gjson.Result {
		c.ChatAPI, c.Rubric = ChatAPI{URL: address, Model: "m"}, "Is it right?"
		c.Columns = []string{"goal"}
		r, err := Judge(t.Context(), c)
		require.NoError(t, err)
		require.Nil(t, r.Score(t.Context(), samples)[0].Failure)
		require.NoError(t, r.Close())
		return last().Get("messages.1.content")
	}
	const material = `{"prompt":[{"role":"user","content":"Look: [picture 1]"}],` +
		`"completion":[{"role":"user","content":"[picture 2][picture 1]"},{"role":"assistant","content":"red"}],` +
		`"correct_answer":"[picture 2]","task":{"goal":["[picture 3]","<img src=\"data:image/png;base64,AA\">"]}}` + "\n"
	want, _ := json.Marshal([]map[string]any{
		{"type": "text", "text": material + "\n[picture 1]\n"}, {"type": "image_url", "image_url": map[string]string{"url": url(1)}},
		{"type": "text", "text": "\n[picture 2]\n"}, {"type": "image_url", "image_url": map[string]string{"url": url(2)}},
		{"type": "text", "text": "\n[picture 3]\n"}, {"type": "image_url", "image_url": map[string]string{"url": url(3)}},
	})
	assert.JSONEq(t, string(want), asked(JudgeConfig{}).Raw)
	assert.Equal(t, material, asked(JudgeConfig{IgnoreMedia: true}).Str)
}
