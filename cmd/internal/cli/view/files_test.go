package view

import (
	"regexp"
	"testing"

	"github.com/stretchr/testify/require"

	"focus/cmd/internal/cli/view/viewtest"
	"focus/dataset"
	"focus/rollout"
)

func TestPageShowsChangedFilesAndTheReportAsText(t *testing.T) {
	s := serve(t, Config{Runs: []string{made(t, viewtest.Run{
		ID: "0123456789", Tasks: 1, Size: 1, Reward: func(int, int) float64 { return 1 },
		Edit: func(_ int, tree *dataset.Tree) {
			last := tree.Nodes[len(tree.Nodes)-1].State.Last().Transition
			last.Files, last.Report = &rollout.Files{Written: []string{"/app/<b>"}, Deleted: []string{"/app/old"}, More: 3}, "1 <passed>"
		},
	})}})
	_, list := get(t, s, "/01234567/?show=rollouts")
	_, page := get(t, s, "/01234567/"+regexp.MustCompile(`rollout/[\w-]+`).FindString(list))
	require.Regexp(t, `<code>/app/&lt;b&gt;</code> .*did not record.*<code>/app/old</code> <span class="tag">deleted<.*and 3 more files`, page)
	require.Contains(t, page, "1 &lt;passed&gt;")
}

func TestTreeShowsWhyItBranchesAsText(t *testing.T) {
	s := serve(t, Config{Runs: []string{made(t, viewtest.Run{
		ID: "0123456789", Tasks: 1, Size: 2, Reward: func(int, int) float64 { return 1 },
		Edit: func(_ int, tree *dataset.Tree) {
			for i := range tree.Nodes[1:] {
				tree.Nodes[i+1].Note = "it ran <script>"
			}
		},
	})}})
	_, list := get(t, s, "/01234567/")
	_, page := get(t, s, "/01234567/"+regexp.MustCompile(`tree/[\w-]+`).FindString(list))
	require.Len(t, regexp.MustCompile("it ran &lt;script&gt;").FindAllString(page, -1), 1)
}
