package taskcontent

import (
	"encoding/json"
	"strconv"
	"testing"

	"github.com/stretchr/testify/require"
	"github.com/tidwall/gjson"
)

func asking(question string) []gjson.Result {
	return gjson.Parse(`[{"role":"system","content":"Be brief."},{"role":"user","content":"` + question + `"}]`).Array()
}

func TestWhichTasksAreEqual(t *testing.T) {
	messages := func(list string) Task { return Task{Prompt: gjson.Parse(list).Array()} }
	sum := asking("4+5")
	one, two := new(int64(1)), new(int64(2))
	for _, c := range []struct {
		name  string
		a, b  Task
		equal bool
	}{
		{"another prompt", Task{Truth: `9`, Prompt: sum}, Task{Truth: `9`, Prompt: asking("3*3")}, false},
		{"another ground truth", Task{Truth: `9`, Prompt: sum}, Task{Truth: `8`, Prompt: sum}, false},
		{"no ground truth", Task{Truth: `9`, Prompt: sum}, Task{Prompt: sum}, false},
		{"long numbers", Task{Truth: `12345678901234567890`}, Task{Truth: `12345678901234567891`}, false},
		{"another column", Task{Meta: `{"level":[1,23]}`}, Task{Meta: `{"level":[12,3]}`}, false},
		{"a table and JSON", Task{Truth: `"9"`, Meta: `{"a":"1","b":null,"c":"\u00e9"}`}, Task{Truth: `9`, Meta: `{"c":"é", "a":1}`}, true},
		{"another system prompt", Task{Prompt: sum}, messages(`[{"role":"user","content":"4+5"}]`), true},
		{"only a system prompt", messages(`[{"role":"system","content":"a"}]`), messages(`[{"role":"system","content":"b"}]`), false},
		{"another picture", messages(`[{"role":"user","pictures":[{"sha256":"aa"}]}]`), messages(`[{"role":"user","pictures":[{"sha256":"bb"}]}]`), false},
		{"an unknown prompt", Task{Truth: `9`, Prompt: sum}, Task{Truth: `9`}, true},
		{"other names of columns", Task{Truth: `9`, Prompt: sum, Row: `{"q":"4+5"}`}, Task{Truth: `9`, Prompt: sum, Row: `{"prompt":"4+5"}`}, true},
		{"an answer that only the row has", Task{Prompt: sum, Row: `{"answer":9}`}, Task{Prompt: sum, Row: `{"answer":8}`}, false},
		{"a run without rows", Task{Prompt: sum, Row: `{"answer":9}`, Seed: one}, Task{Prompt: sum}, true},
		{"another seed of the job", Task{Prompt: sum, Row: `{"answer":9}`, Seed: one}, Task{Prompt: sum, Row: `{"answer":9}`, Seed: two}, true},
		{"nothing but a seed", Task{Prompt: sum, Seed: one}, Task{Prompt: sum, Seed: two}, false},
		{"the seed of a row", Task{Truth: `9`, Prompt: sum, Row: `{"seed":1}`, Seed: one}, Task{Truth: `9`, Prompt: sum, Row: `{"seed":2}`, Seed: two}, false},
		{"a column named place", Task{ID: "a", Meta: `{"place":1}`}, Task{ID: "a", Meta: `{"place":2}`}, false},
		{
			"two steps of FocusTrainer",
			Task{ID: "00112233aabbccdd-0-1", Prompt: sum, Meta: `{"place":1}`, Row: `{"id":"00112233aabbccdd-0-1","place":1}`, Seed: one},
			Task{ID: "00112233aabbccdd-7-9", Prompt: sum, Meta: `{"place":5}`, Row: `{"id":"00112233aabbccdd-7-9","place":5}`, Seed: two},
			true,
		},
	} {
		require.Equal(t, c.equal, Of(c.a).Equal(Of(c.b)), c.name)
		require.Equal(t, c.equal, Of(c.b).Equal(Of(c.a)), c.name)
	}
}

func TestOnlyTheSystemMessageOfTheJobMayDiffer(t *testing.T) {
	with := func(messages string) Content {
		return Of(Task{Truth: `"yes"`, Row: `{"answer":"yes"}`, Prompt: gjson.Parse(`[` + messages + `{"role":"user","content":"True?"}]`).Array()})
	}
	const a, b, developer = `{"role":"system","content":"a"},`, `{"role":"system","content":"b"},`, `{"role":"developer","content":"c"},`
	require.False(t, with(a).Equal(with(b)))
	require.False(t, with(a).Equal(with("")))
	require.False(t, with(a).WithoutSystem("job").Equal(with(b).WithoutSystem("job")))
	require.False(t, with(a).WithoutSystem("a").Equal(with(a+developer).WithoutSystem("a")))
	require.True(t, with(a).WithoutSystem("a").Equal(with(b).WithoutSystem("b")))
	require.True(t, with(a).WithoutSystem("a").Equal(with("")))
}

func TestPlaysOfOneRowOrSeedAreOneTask(t *testing.T) {
	var tasks Numbering[string]
	for i, c := range []struct {
		name   string
		task   Task
		number int
	}{
		{"row", Task{Truth: `9`, Row: `{"q":1}`}, 0}, {"row", Task{Truth: `9`, Row: `{"q":1}`}, 0},
		{"row", Task{Truth: `9`, Row: `{"q":2}`}, 1}, {"row", Task{Truth: `9`, Row: `{"q":2}`}, 1},
		{"seed", Task{Seed: new(int64(1))}, 2}, {"seed", Task{Seed: new(int64(1))}, 2}, {"seed", Task{Seed: new(int64(2))}, 3},
	} {
		c.task.Prompt = asking("It is day " + strconv.Itoa(i))
		number, _ := tasks.Of(c.name, Of(c.task))
		require.Equal(t, c.number, number, i)
	}
}

func TestTheRowDecidesForAProgram(t *testing.T) {
	loop := Of(Task{Truth: `9`, Row: `{"prompt":"4+5"}`, Prompt: asking("4+5")})
	require.True(t, loop.Equal(Of(Task{Truth: `9`, Row: `{"prompt":"4+5"}`, Prompt: asking("It is Monday. 4+5")}).OfProgram()))
	require.False(t, loop.Equal(Of(Task{Truth: `9`, Row: `{"prompt":"3*3"}`, Prompt: asking("3*3")}).OfProgram()))
	require.False(t, Of(Task{Prompt: asking("a")}).OfProgram().Equal(Of(Task{Prompt: asking("b")}).OfProgram()))
}

// A stored result of focus eval has such texts. The digits are the beginning of `printf '1:9{}' | sha256sum`, and of the
// same for '4:user3:4+5'.
func TestTheTextOfAContentDoesNotChange(t *testing.T) {
	c := Of(Task{Truth: `9`, Prompt: asking("4+5")})
	text, err := json.Marshal(c)
	require.NoError(t, err)
	require.JSONEq(t, `"b9299ef559debd2c000000000000000000000000"`, string(text))
	var read Content
	require.NoError(t, json.Unmarshal(text, &read))
	require.Equal(t, c, read)
	require.ErrorContains(t, json.Unmarshal([]byte(`"00"`), &read), "want 40 hex digits")
}

func TestNumbering(t *testing.T) {
	nine, eight := Of(Task{Truth: `9`}), Of(Task{Truth: `8`})
	var tasks Numbering[string]
	for i, c := range []struct {
		name    string
		content Content
		number  int
		again   bool
	}{
		{"a", Content{}, 0, false}, {"a", nine, 0, true}, {"a", eight, 1, false}, {"b", nine, 2, false},
		{"a", eight, 1, true}, {"a", nine, 0, true}, {"b", Content{}, 2, true},
	} {
		number, again := tasks.Of(c.name, c.content)
		require.Equal(t, []any{c.number, c.again}, []any{number, again}, i)
	}
}
