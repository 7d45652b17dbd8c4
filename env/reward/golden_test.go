package reward

import (
	"compress/gzip"
	"encoding/json"
	"os"
	"regexp"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"focus/internal/testkit/goldens"
	"focus/internal/testkit/slowtest"
)

func goldenRows[Row any](t *testing.T, name string) []Row {
	file, err := os.Open(goldens.Path(t, "tasks", name+".jsonl.gz"))
	require.NoError(t, err)
	defer func() { require.NoError(t, file.Close()) }()
	text, err := gzip.NewReader(file)
	require.NoError(t, err)
	var rows []Row
	for lines := json.NewDecoder(text); lines.More(); {
		var row Row
		require.NoError(t, lines.Decode(&row))
		rows = append(rows, row)
	}
	return rows
}

func TestGoldenNumberAgreesWithTheAuthorsOfGSM8K(t *testing.T) {
	slowtest.Mark(t)
	r, count := made(t)(Number(NumberConfig{})), 0
	problems := goldenRows[struct{ Answer string }](t, "gsm_test")
	for i, row := range goldenRows[map[string]any](t, "gsm_sol") {
		for _, column := range row {
			if model, ok := column.(map[string]any); ok {
				right, _ := verdict(t, r, replied(model["solution"].(string), problems[i].Answer))
				assert.Equal(t, model["is_correct"], right, "row %d: %s", i+1, model["solution"])
				count++
			}
		}
	}
	require.Equal(t, 5276, count)
}

func TestGoldenNumberReadsTheUnitsOfASDiv(t *testing.T) {
	r, count := made(t)(Number(NumberConfig{})), 0
	withUnit := regexp.MustCompile(`^([\d.]+) +\(.*\)$`)
	for _, row := range goldenRows[struct{ Answer string }](t, "asdiv") {
		if m := withUnit.FindStringSubmatch(row.Answer); m != nil {
			right, _ := verdict(t, r, replied(m[1], row.Answer))
			assert.True(t, right, row.Answer)
			count++
		}
	}
	require.Greater(t, count, 1000)
}

func TestGoldenNumberRefusesTheAlgebraOfMATH(t *testing.T) {
	words := regexp.MustCompile(`\\(?:text|mbox)\{[^}]*\}|\\(?:d?frac|circ)|^\w ?=`)
	letter, count := regexp.MustCompile(`\pL`), 0
	for _, row := range goldenRows[struct{ Answer string }](t, "math500") {
		if letter.MatchString(words.ReplaceAllString(row.Answer, "")) {
			assert.Nil(t, truthNumber(row.Answer), row.Answer)
			count++
		}
	}
	require.Greater(t, count, 50)
}
