package view

import (
	"testing"

	"github.com/stretchr/testify/require"
	"github.com/tidwall/gjson"

	"focus/internal/task/taskcontent"
)

func TestEvaluationsOfOneTrainingPairRowsWhateverResetWrites(t *testing.T) {
	played := func(row, day string) taskcontent.Content {
		return taskcontent.Of(taskcontent.Task{Row: row, Prompt: gjson.Parse(`[{"role":"user","content":"` + day + `"}]`).Array()})
	}
	monday, tuesday := played(`{"q":1}`, "Monday"), played(`{"q":1}`, "Tuesday")
	within := ruleBetween(target{R: "a", Evaluation: &evaluation{}}, target{R: "b", Evaluation: &evaluation{}})
	require.True(t, within(monday, tuesday))
	require.False(t, within(monday, played(`{"q":2}`, "Monday")))
	require.False(t, ruleBetween(target{R: "a"}, target{R: "b"})(monday, tuesday))
}
