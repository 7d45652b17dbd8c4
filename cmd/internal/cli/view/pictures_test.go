package view

import (
	"crypto/sha256"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"focus/cmd/internal/cli/view/viewtest"
	"focus/dataset"
	"focus/internal/turn/picture/picturetest"
	"focus/rollout"
)

var shownPicture = regexp.MustCompile(`<img [^>]*src="(?:\.\./)?picture/([0-9a-f]+)"`)

// picturesOn returns the hashes of the pictures of a page, in order.
func picturesOn(t *testing.T, s *Server, path string) (hashes []string) {
	t.Helper()
	code, page := get(t, s, path)
	require.Equal(t, http.StatusOK, code, page)
	for _, m := range shownPicture.FindAllStringSubmatch(page, -1) {
		hashes = append(hashes, m[1])
	}
	return hashes
}

func TestPagesShowPictures(t *testing.T) {
	asked, answered := picturetest.New(t, 8, 8, 1), picturetest.New(t, 8, 8, 2)
	a, b := asked.SHA256, answered.SHA256
	withoutMessages := func(_ int, tree *dataset.Tree) {
		for turn := range tree.Nodes[1].State.Turns() {
			turn.Covers = 0
		}
	}
	for name, c := range map[string]struct {
		run           viewtest.Run
		rollout, edge []string
	}{
		"messages": {viewtest.Run{}, []string{a, b}, []string{a, a, b}},
		"only ids": {viewtest.Run{Edit: withoutMessages}, []string{a, b}, []string{a, b}},
		// The answer of the tool is only in the record of the fold. A tree shows the prompt of the fold.
		"a fold": {viewtest.Run{Fold: true}, []string{a, a, b}, []string{a, a, a, b}},
	} {
		t.Run(name, func(t *testing.T) {
			c.run.ID, c.run.Tasks = "0123456789", 1
			c.run.Size = 1
			c.run.Pictures = func(int, int) (_, _ rollout.Picture) { return asked, answered }
			s := serve(t, Config{Runs: []string{made(t, c.run)}})
			id := string(whole(t, s, 0).Parts[0].whole().Rollouts[0].ID)
			require.Equal(t, c.rollout, picturesOn(t, s, "/0123/rollout/"+id))
			require.Equal(t, c.edge, picturesOn(t, s, "/0123/tree/task-0?at=1"))
			_, page := get(t, s, "/0123/rollout/"+id)
			require.NotContains(t, page, strings.Repeat("&lt;|end|&gt;", 3), "the ids of a picture")
		})
	}
}

func TestRolloutsDifferAtPicturesOfOneSize(t *testing.T) {
	dir := made(t, viewtest.Run{
		ID: "0123456789", Tasks: 1, Size: 2, Text: func(int, int) [4]string { return [4]string{"q", "call", "a", "end"} },
		Pictures: func(_, member int) (_, _ rollout.Picture) {
			return picturetest.New(t, 8, 8, 9), picturetest.New(t, 8, 8, member)
		},
	})
	s := serve(t, Config{Runs: []string{dir}})
	run := whole(t, s, 0)
	rows, err := run.Parts[0].treeRows(0)
	require.NoError(t, err)
	require.Equal(t, rows[0].TokenIDs, rows[1].TokenIDs)
	at, _ := firstDifference(rows[:1], rows[1:])
	require.Equal(t, tokenPlace{0, int(rows[0].Pictures[1].Start)}, at)
	require.False(t, messagesOf(rows[0], "")[2].looksLike(messagesOf(rows[1], "")[2]))
	require.Equal(t, []string{rows[0].Pictures[0].SHA256}, picturesOn(t, s, "/0123/"), "the table of tasks")
	text, _ := textOf(rows, "m0.2.p0", nil)
	require.Equal(t, "a", text)
}

func TestOnlyPicturesAreServed(t *testing.T) {
	p := picturetest.New(t, 8, 8, 1)
	dir := made(t, viewtest.Run{ID: "0123456789", Tasks: 1, Size: 1, Pictures: func(int, int) (_, _ rollout.Picture) { return p, p }})
	s := serve(t, Config{Runs: []string{dir}})
	w := httptest.NewRecorder()
	s.ServeHTTP(w, httptest.NewRequest(http.MethodGet, "http://127.0.0.1/0123/picture/"+p.SHA256, nil))
	require.Equal(t, picturetest.PNG(t, 8, 8, 1), w.Body.Bytes())
	require.Equal(t, "image/png", w.Header().Get("Content-Type"))
	require.Equal(t, "nosniff", w.Header().Get("X-Content-Type-Options"))

	svg := []byte(`<svg xmlns="http://www.w3.org/2000/svg"><script>alert(1)</script></svg>`)
	ofSVG, missing := fmt.Sprintf("%x", sha256.Sum256(svg)), strings.Repeat("0", 64)
	for _, name := range []string{ofSVG, p.SHA256} {
		require.NoError(t, os.WriteFile(filepath.Join(dir, "pictures", name), svg, 0o600))
	}
	for name, says := range map[string]string{
		ofSVG: "is not a PNG", p.SHA256: "is damaged", missing: "has no image", "../run.json": "has no image", "..%2Frun.json": "has no image",
	} {
		code, page := get(t, s, "/0123/picture/"+name)
		require.NotEqual(t, http.StatusOK, code, name)
		require.Contains(t, page, says)
	}
}
