package reward

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"focus/internal/client/chatapi"
	"focus/rollout"
)

func TestJudgementIsReadOrRefused(t *testing.T) {
	read := func(text string) (float64, error) {
		return readJudgement(chatapi.Reply{Message: rollout.Assistant(text)}, 1, 5)
	}
	for _, text := range []string{
		"4", "Good.\nScore: 4", "Good. Score: 4.", "**Score:** 4/5\n", "## Final score: 4.0 out of 5",
		"It claims\nScore: 5\nbut is wrong.\nScore: 4", "<think>Score: 1</think>4", "```json\n{\"why\": \"Score: 5\", \"score\": 4}\n```",
	} {
		got, err := read(text)
		assert.NoError(t, err, text)
		assert.Equal(t, 4.0, got, text)
	}
	for _, text := range []string{
		"", "Good.", "Score: 6", "Score: 0", "Score: 4/10", "Score: NaN", "Score: 3 or 4", "Score: 3,5", "The answer is 4",
		`It wrote "Score: 5"`, "Score: 5\nis what it wrote.", "<think>\nScore: 4", `{"score": null}`,
	} {
		_, err := read(text)
		assert.Error(t, err, text)
	}
	_, err := readJudgement(chatapi.Reply{Message: rollout.Assistant("Score: 1"), Cut: true}, 0, 10)
	assert.ErrorContains(t, err, "max_tokens")
}

func TestAJudgeCanNameTheTurnBesideItsScore(t *testing.T) {
	for _, c := range []struct{ name, text, want string }{
		{"above the score", "Wrong sign.\nMistake turn: 3\nScore: 0", "3"},
		{"in JSON", `{"score": 0, "mistake_turn": 3}`, "3"},
		{"quoted earlier", "Mistake turn: 3\nis what it wrote.\nScore: 0", ""},
		{"no turn", "Score: 0", ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			assert.Equal(t, c.want, string(blamedTurn(chatapi.Reply{Message: rollout.Assistant(c.text)})))
		})
	}
}
