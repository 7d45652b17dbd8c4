package view

import (
	"encoding/json"
	"fmt"
	"html"
	"net/http"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"focus/cmd/internal/cli/view/viewtest"
	"focus/dataset"
	"focus/internal/turn/picture/picturetest"
	"focus/rollout"
)

var shownColumn = regexp.MustCompile(`(?s)<dt>([^<]*)</dt><dd>(?:<details><summary class="text">[^<]*</summary><div class="text" tabindex="0">|<span class="text">)([^<]*)<`)

// columnsOn returns the columns of a page as "name=value".
func columnsOn(page string) (all []string) {
	for _, m := range shownColumn.FindAllStringSubmatch(page, -1) {
		all = append(all, html.UnescapeString(m[1]+"="+m[2]))
	}
	return all
}

// lastPageOf writes a run of one task, and returns the page of its second rollout, which does not store the task's row.
func lastPageOf(t *testing.T, r viewtest.Run) string {
	t.Helper()
	r.ID, r.Tasks = "0123456789", 1
	r.Size = 2
	s := serve(t, Config{Runs: []string{made(t, r)}})
	code, page := get(t, s, "/0123/rollout/"+string(whole(t, s, 0).Parts[0].ids[1]))
	require.Equal(t, http.StatusOK, code, page)
	return page
}

// withColumns gives a task its columns. Without a row, the run has no episodes, like those of earlier releases.
func withColumns(row, meta string) func(int, *dataset.Tree) {
	return func(_ int, tree *dataset.Tree) {
		if meta != "" {
			tree.Task.Meta = json.RawMessage(meta)
		}
		if row != "" {
			tree.Task.Row = json.RawMessage(row)
			tree.Text = PlainDecoder(viewtest.Letters{})
		}
	}
}

func TestTheRolloutHasTheColumnsOfItsTask(t *testing.T) {
	const masked, partial, none = "is shown as ***", "does not store the whole row", "stores no columns"
	for _, c := range []struct {
		name, row, meta string
		want            []string
		note            string
	}{
		{"the row in its order", `{"order":7,"answer":"refund","paid":null}`, `{"order":7}`, []string{"order=7", "answer=refund", "paid=null"}, ""},
		{"a column that only meta has", `{"order":7}`, `{"items":[1,2],"order":7}`, []string{"order=7", "items=[1,2]"}, ""},
		{"no episodes", "", `{"note":"","order":7}`, []string{`note=""`, "order=7"}, partial},
		{"no columns", "", "", nil, none},
		{"markup", `{"<i>":"<img src=x>\u202e"}`, "", []string{"<i>=<img src=x><U+202E>"}, ""},
		{"secrets of words", `{"key":"correct.horse.battery.staple","signature":"HMAC(9f86d081884c7d65)"}`, "", []string{"key=***", "signature=***"}, masked},
		{"a short secret", `{"key":"admin.hunter"}`, "", []string{"key=***"}, masked},
		{"a secret with a number", `{"key":"pin=4711"}`, "", []string{"key=***"}, masked},
		{"a signature in the prompt", `{"signature":"something to 0."}`, "", []string{"signature=something to 0."}, ""},
		{"a key that only a reply has", `{"key":"I add 0 and 1."}`, "", []string{"key=***"}, masked},
		{"a key and a signature that are secrets", `{"key":"a8F3kQ9zL2.xP0w=","signature":"9f86d081884c7d65"}`, "", []string{"key=***", "signature=***"}, masked},
		{"secrets", `{"api_key":"abc","context":{"url":"db://me:hunter2@host"}}`, "", []string{"api_key=***", `context={"url":"db://***@host"}`}, masked},
	} {
		t.Run(c.name, func(t *testing.T) {
			page := lastPageOf(t, viewtest.Run{Edit: withColumns(c.row, c.meta)})
			require.Equal(t, c.want, columnsOn(page))
			require.NotContains(t, page, `<div class="long">`)
			for _, note := range []string{masked, partial, none} {
				require.Equal(t, note == c.note, strings.Contains(page, note), note)
			}
		})
	}
}

func TestOnlyTheKeyOfTheBuiltInNotesIsShown(t *testing.T) {
	const key, mix = "Ada.tutor=Viktor.age=37", `{"env":"notes","mix":[{"name":"a"},{"name":"b","env":{"kind":"python"}}]}`
	for _, c := range []struct{ job, source, key, want string }{
		{`{"env":"notes"}`, "", key, key},
		{`{"env":{"kind":"notes"}}`, "", key, key},
		{`{"env":"notes"}`, "", "Ada.password=Hunter", "Ada.password=***"},
		{`{"tasks":"notes.jsonl"}`, "", key, "***"},
		{mix, "a", key, key},
		{mix, "b", key, "***"},
	} {
		row := &dataset.Sample{}
		row.Info.Task = dataset.TaskInfo{Family: "notes", Source: c.source, Meta: fmt.Appendf(nil, `{"key":%q,"api_key":"Ada.tutor"}`, c.key)}
		got := columnsOf(json.RawMessage(c.job), nil, []*dataset.Sample{row}).List
		require.Equal(t, []string{c.want, "***"}, []string{got[0].Text, got[1].Text}, c)
	}
}

func TestLongColumnsAreFoldedAndLargeOnesCut(t *testing.T) {
	wide := strings.Repeat("w", 101)
	meta := `{"lines":"a\nb","tests":"password=hunter2 ` + strings.Repeat("x", 1<<20) + `","wide":"` + wide + `"}`
	page := lastPageOf(t, viewtest.Run{Edit: withColumns(meta, meta)})
	got := columnsOn(page)
	require.Equal(t, []string{"lines=a\nb", "wide=" + wide}, got[:2])
	require.Regexp(t, "^tests=password=\\*\\*\\* x+ … 1\u202f009 KB more are in the raw rows$", got[2])
	require.Equal(t, 3, strings.Count(page, `<div class="long">`))
	require.NotContains(t, page, "hunter2")

	var members []string
	for i := range 103 {
		members = append(members, fmt.Sprintf(`"c%d":"%s"`, i, strings.Repeat("x", 2000)))
	}
	page = lastPageOf(t, viewtest.Run{Edit: withColumns("", "{"+strings.Join(members, ",")+"}")})
	require.Len(t, columnsOn(page), 100)
	require.Contains(t, page, "3 more columns")
	require.Less(t, len(page), 120<<10)
}

func TestAColumnThatIsCutStillHidesASecretThatOnlyItsKeyNames(t *testing.T) {
	tests := strings.Repeat("x", 1<<20)
	meta := `{"setup":{"credentials":{"db":"hunter2"},"flags":["--password","hunter3","` + tests + `"],"late":1}}`
	page := lastPageOf(t, viewtest.Run{Edit: withColumns("", meta)})
	require.False(t, strings.Contains(page, "hunter"))
	require.Regexp(t, `^setup={"credentials":{"db":"\*\*\*"},"flags":\["--password","\*\*\*","x+ … .*"\]} … more is in the raw rows$`, columnsOn(page)[0])
	require.Less(t, len(page), 120<<10)
}

func TestAColumnShowsOnlyAPictureThatTheModelSaw(t *testing.T) {
	asked, answered := picturetest.New(t, 8, 8, 1), picturetest.New(t, 8, 8, 2)
	meta := fmt.Sprintf(`{"image":"sha256:%s","mask":"sha256:%s"}`, asked.SHA256, strings.Repeat("0", 64))
	page := lastPageOf(t, viewtest.Run{
		Fold: true, Edit: withColumns("", meta), Pictures: func(int, int) (_, _ rollout.Picture) { return asked, answered },
	})
	_, columns, _ := strings.Cut(page, "Columns of the task")
	columns, _, _ = strings.Cut(columns, "</dl>")
	found := shownPicture.FindAllStringSubmatch(columns, -1)
	require.Len(t, found, 1)
	require.Equal(t, asked.SHA256, found[0][1])
}
