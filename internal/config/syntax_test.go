package config

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestSyntaxErrorsSayWhatToDo(t *testing.T) {
	for _, c := range []struct {
		name, text, want string
	}{
		{"a fence", "```yaml\nseed: 1\n```", "line 1 is a Markdown fence"},
		{"a no-break space", "name:\u00a0a\nseed: 1", "line 1 has a no-break space"},
		{"Latin-1", "seed: 1\nname: caf\xe9 au", "line 2 is not UTF-8"},
		{"surrogates in YAML", `name: "\ud83d\ude42"`, "write the character itself"},
		{"a last comma in JSON", "{\"name\": \"\\ud83d\\ude42\",\n}", "line 2 is not JSON: invalid character '}'"},
		{"a missing comma in JSON with tabs", "{\n\t\"seed\": 1\n\t\"name\": \"a\"}", "line 3 is not JSON"},
		{"a colon in a text", "system: End with Answer: N", "single quotes"},
	} {
		t.Run(c.name, func(t *testing.T) {
			_, err := Parse("job.yaml", []byte(c.text))
			require.ErrorContains(t, err, c.want)
		})
	}
}

func TestATextThatACommentCutsGetsAWarning(t *testing.T) {
	for _, c := range []struct {
		name, value string
		warnings    int
	}{
		{"a marker of GSM8K", "Answer after #### please", 1},
		{"a number sign", "Take door #2", 1},
		{"in quotes", "'Answer after #### please'", 0},
		{"a real comment", "Be brief # or not", 0},
		{"a real comment after two spaces", "Be brief  #2 of the rules", 0},
		{"a real comment after a sentence", "Be brief. #or not", 0},
		{"a real comment with two signs", "Be brief. ## or not", 0},
		{"a sign as a word", "Give the # of apples", 1},
		{"a sign after one word", "Use # for headings", 1},
		{"a marker after one word", "Answer #### 42", 1},
		{"a marker after a sentence", "Solve it. #### marks the answer.", 1},
		{"a marker in the next line", "Solve it and end\n    #### 42", 1},
		{"a heading below", "Solve it\n  #### the rest\n  count: 1", 0},
		{"only a marker", "####", 1},
		{"a phone number", "+4930123456", 1},
		{"a negative number with a zero", "-010", 1},
		{"a heading after a name", "brief #### the style", 0},
		{"one word", "brief #or not", 0},
		{"a leading zero", "01234", 1},
		{"a leading zero in quotes", "'01234'", 0},
		{"numbers as YAML spells them", "[0, 0.50, 10_000, +1, 0x10, 18446744073709551615]", 0},
		{"a block", "|\n    Answer after ####", 0},
	} {
		t.Run(c.name, func(t *testing.T) {
			d, err := Parse("job.yaml", []byte("tasks:\n  system: "+c.value+"\n"))
			require.NoError(t, err)
			require.Len(t, d.Misread("policy.path"), c.warnings)
		})
	}
}

func TestTheRepliesInAJobAreCheckedAsQuotes(t *testing.T) {
	d, err := Parse("job.yaml", []byte("other:\n- Yes #2\npolicy:\n  path:\n  - Yes #2\n  - No # a real comment\n"))
	require.NoError(t, err)
	found := d.Misread("policy.path")
	require.Len(t, found, 1)
	require.Contains(t, found[0].Text, "job.yaml: line 5:")

	require.NoError(t, d.Set("policy.path=[{name: call, arguments: {to: +49}}]"))
	found = d.Misread("policy.path")
	require.Len(t, found, 1)
	require.Contains(t, found[0].Text, `--set: the value "+49": YAML reads`)

	d, err = Parse("job.yaml", []byte("policy:\n  path: replies.yaml # by hand\n"))
	require.NoError(t, err)
	require.Empty(t, d.Misread("policy.path"))
}

func TestAFlagHasNoComment(t *testing.T) {
	for value, want := range map[string]int{"Count # signs": 1, "#fff": 1, "02134": 1, `"Count # signs"`: 0, "C#": 0, "": 0} {
		d, err := Parse("job.yaml", []byte("{}"))
		require.NoError(t, err)
		require.NoError(t, d.Set("env.args.text="+value))
		require.Len(t, d.Misread("policy.path"), want, value)
	}
}

func TestArgsStayAsTheyAreWritten(t *testing.T) {
	var job struct {
		Weight float64        `yaml:"weight"`
		Args   map[string]any `yaml:"args"`
	}
	d, err := Parse("job.yaml", []byte("{weight: 1.0, args: {day: 2020-01-02, prices: [1.0, 1, 0.5]}}"))
	require.NoError(t, err)
	require.NoError(t, d.Decode(&job))
	require.Equal(t, "2020-01-02", job.Args["day"])
	text, err := d.JSON()
	require.NoError(t, err)
	require.Contains(t, string(text), `{"day":"2020-01-02","prices":[1.0,1,0.5]},"weight":1}`)

	require.NoError(t, d.Set("args.cap=.inf"))
	require.ErrorContains(t, d.Decode(&job), `args: ".inf" is not a finite number`)
}
