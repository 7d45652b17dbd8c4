package view

import (
	"encoding/json"
	"html"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"github.com/tidwall/gjson"

	"focus/cmd/internal/cli/view/viewtest"
	"focus/dataset"
)

func TestBlocksOfAReply(t *testing.T) {
	for _, c := range []struct {
		name, reply string
		want        []string
	}{
		{"no fence", "a ``` b ``` c", nil},
		{"between prose", "Look:\n```py\n  a\n\nb\n```\nDone.", []string{"|Look:", "```py|  a\n\nb", "|Done."}},
		{"after a sentence", "Look: ```bash\nls\n```", []string{"|Look: ", "```bash|ls"}},
		{"within a block", "```sh\ncat <<E\n```go\nx\n```\nE\n```", []string{"```sh|cat <<E\n```go\nx\n```\nE"}},
		{"a longer fence", "````\n```\n````", []string{"````|```"}},
		{"truncated", "~~~\nrm -r /a", []string{"~~~|rm -r /a"}},
	} {
		t.Run(c.name, func(t *testing.T) {
			var got []string
			for _, b := range blocksOf(c.reply) {
				got = append(got, b.Fence+"|"+b.text)
				require.Equal(t, c.name == "truncated", b.Unclosed)
			}
			require.Equal(t, c.want, got)
		})
	}
}

func TestArgumentsOfACall(t *testing.T) {
	for _, c := range []struct {
		name, arguments string
		want            []argument
	}{
		{"a short command", `{"command": "ls", "timeout": 5}`, []argument{{Name: "command", IsCode: true, text: "ls"}, {Name: "timeout", text: "5"}}},
		{"any name", `{"body": "a\n\"b\""}`, []argument{{Name: "body", IsCode: true, text: "a\n\"b\""}}},
		{"nested", `{"edits": [{"old": "a\n"}], "lines": [1,2]}`, []argument{{Name: "edits.0.old", IsCode: true, text: "a\n"}, {Name: "lines", text: "[1,2]"}}},
		{"JSON in a string", `"{\"q\": \"a\"}"`, []argument{{Name: "q", text: "a"}}},
		{"no JSON", `"*** Begin Patch\n"`, []argument{{IsCode: true, text: "*** Begin Patch\n"}}},
	} {
		t.Run(c.name, func(t *testing.T) {
			require.Equal(t, c.want, callOf(gjson.Parse(`{"function": {"name": "f", "arguments": `+c.arguments+`}}`)).Arguments)
		})
	}
}

func TestTheMiddleOfLongCodeCanBeLoaded(t *testing.T) {
	long := strings.Repeat("x", 30_000) + "MIDDLE" + strings.Repeat("x", 30_000)
	arguments, err := json.Marshal(map[string]string{"code": long})
	require.NoError(t, err)
	s := serve(t, Config{Runs: []string{made(t, viewtest.Run{
		ID: "0123456789", Tasks: 1, Size: 1, Arguments: string(arguments),
		Text: func(int, int) [4]string { return [4]string{"a", "b", "c", "```\n" + long[25_000:] + "\n```"} },
	})}})
	id := whole(t, s, 0).Parts[0].whole().Rollouts[0].ID
	_, page := get(t, s, "/01234567/rollout/"+string(id))
	links := regexp.MustCompile(`class="more" href="\.\./([^"]*)"`).FindAllStringSubmatch(page, -1)
	require.Len(t, links, 2)
	_, part := get(t, s, "/01234567/"+html.UnescapeString(links[0][1]))
	require.Contains(t, part, "MIDDLE")
	_, part = get(t, s, "/01234567/"+html.UnescapeString(links[1][1]))
	require.Contains(t, part, "xxxx</div>")
}

func TestALongCommonBeginningOfPromptsIsLeftOut(t *testing.T) {
	preamble := strings.Repeat("Think first. ", 40)
	for _, c := range []struct {
		name    string
		prompts [2]string
		want    string
	}{
		{"short", [2]string{"Add\n1", "Add\n2"}, "Add 2"},
		{"long", [2]string{preamble + "Add 1", preamble + "Add 2"}, "… 2"},
		{"the same", [2]string{preamble[:52], preamble[:52]}, preamble[:51]},
	} {
		t.Run(c.name, func(t *testing.T) {
			s := serve(t, Config{Runs: []string{made(t, viewtest.Run{
				ID: "0123456789", Tasks: 2, Size: 1,
				Text: func(task, _ int) [4]string { return [4]string{c.prompts[task], "b", "c", "d"} },
				Edit: func(_ int, tree *dataset.Tree) { tree.Task.ID = "0123456789abcdef" },
			})}})
			run := whole(t, s, 0)
			require.Equal(t, taskLabel{Text: c.want}, run.Label(&run.Parts[0].whole().Trees[1]))
		})
	}
}
