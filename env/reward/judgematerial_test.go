package reward

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/tidwall/gjson"

	"focus/internal/testkit/slowtest"
	"focus/internal/turn/picture/picturetest"
	"focus/rollout"
)

// smallJudge is an API with limits. A picture costs it 3,000 bytes. It states its window, unless that is 0.
type smallJudge struct{ window, maxBytes, maxPictures int }

// ServeHTTP repeats the text that it has read, and the number of pictures, before its score.
func (j smallJudge) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	body, _ := io.ReadAll(r.Body)
	content := gjson.GetBytes(body, "messages.1.content")
	text, pictures := content.Str, 0
	if content.IsArray() {
		text, pictures = content.Get("0.text").Str, len(content.Array())/2
	}
	switch {
	case r.Method == http.MethodGet:
		_, _ = fmt.Fprintf(w, `{"data": [{"id": "m", "max_model_len": %d}]}`, j.window)
	case pictures > j.maxPictures:
		http.Error(w, fmt.Sprintf(`{"error": {"message": "At most %d image(s) may be provided in one prompt."}}`, j.maxPictures), http.StatusBadRequest)
	case len(text)+3000*pictures > j.maxBytes:
		http.Error(w, `{"error": {"code": "context_length_exceeded"}}`, http.StatusBadRequest)
	default:
		answer := fmt.Sprintf("%s\n%s\n%d pictures\nScore: 1", text, gjson.GetBytes(body, "messages.0.content").Str, pictures)
		_, _ = fmt.Fprintf(w, `{"choices": [{"message": {"content": %q}, "finish_reason": "stop"}]}`, answer)
	}
}

func (j smallJudge) score(t *testing.T, s Sample) (score Score, read string) {
	server := httptest.NewServer(j)
	defer server.Close()
	r, err := Judge(t.Context(), JudgeConfig{URL: server.URL, Rubric: "Is it right?"})
	require.NoError(t, err)
	score = r.Score(t.Context(), []Sample{s})[0]
	require.NoError(t, r.Close())
	return score, gjson.GetBytes(score.Extra, "judgement").Str
}

func TestALongEpisodeLosesItsObservationsFirst(t *testing.T) {
	slowtest.Mark(t)
	long := "<" + strings.Repeat("é", 1000) + ">"
	quoted := []byte(`{"text":"` + long + `"}`)
	s := Sample{Task: rollout.Task{Truth: quoted}, Prompt: []rollout.Message{rollout.User(long)}, Output: new(long + "!"), Completion: []rollout.Message{
		{Role: rollout.RoleAssistant, Content: long, ToolCalls: []rollout.ToolCall{{Name: "f", Arguments: quoted}}},
		{Role: rollout.RoleTool, Content: strings.Repeat(long, 50)}, rollout.User(long),
	}}
	order := []string{"completion.1.content", "completion.2.content", "completion.0.content", "completion.0.tool_calls.0.arguments", "prompt.0.content", "output", "correct_answer"}
	for _, window := range []int{0, 4000} {
		for maxBytes, cut := range map[int]int{120_000: 0, 10_700: 2, 10_200: 4, 4100: 6} {
			t.Run(fmt.Sprint(window, " tokens, ", maxBytes, " bytes"), func(t *testing.T) {
				score, read := smallJudge{window: window, maxBytes: maxBytes}.score(t, s)
				require.Equal(t, new(1.0), score.Value, score.Failure)
				assert.Equal(t, cut > 0, gjson.GetBytes(score.Extra, "episode_shortened").Exists())
				assert.Equal(t, cut > 0, strings.Contains(read, judgeGaps))
				for i, path := range order {
					text := gjson.Get(read, path).String()
					assert.Equal(t, i < cut, strings.Contains(text, "bytes left out]"), path)
					assert.Regexp(t, "<é.*é>", text, path)
				}
			})
		}
	}
	score, _ := smallJudge{maxBytes: 3000}.score(t, s)
	require.Nil(t, score.Value)
	assert.Equal(t, causeTooLong, score.Failure.Cause)
	assert.Equal(t, rollout.FailureInfrastructure, score.Failure.Class, "on_error: zero must not apply")
}

func TestALongEpisodeKeepsThePicturesOfItsTaskAndItsLast(t *testing.T) {
	shows := func(seed int) rollout.Message {
		p := picturetest.New(t, 4, 4, seed)
		p.Width, p.Height = 1000, 1000
		return rollout.User("").WithPicture(p)
	}
	s := Sample{Prompt: []rollout.Message{shows(1), shows(2)}}
	for seed := 3; seed <= 8; seed++ {
		s.Completion = append(s.Completion, rollout.Assistant(strings.Repeat("x", 500)), shows(seed))
	}
	for _, j := range []smallJudge{{maxBytes: 13_000, maxPictures: 8}, {maxBytes: 100_000, maxPictures: 3}} {
		_, read := j.score(t, s)
		assert.Contains(t, read, "\n3 pictures\n", j)
		for n := 1; n <= 8; n++ {
			assert.Equal(t, n > 2 && n < 8, strings.Contains(read, fmt.Sprintf("[picture %d left out]", n)), "picture %d, %+v", n, j)
		}
		assert.Len(t, gjson.Get(read, "completion.0.content").Str, 500)
	}
	score, _ := smallJudge{maxBytes: 100_000, maxPictures: 2}.score(t, s)
	assert.Equal(t, causeTooLong, score.Failure.Cause)
	score, _ = smallJudge{maxBytes: 100_000}.score(t, s)
	assert.Contains(t, score.Failure.Detail, "ignore_media")
}
