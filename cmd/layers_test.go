package cmd

import (
	"bytes"
	"encoding/json"
	"os"
	"os/exec"
	"path"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// layers go from the bottom to the top. The folders of one layer lie side by side, and do
// not import each other. A package belongs to the longest folder here that holds it.
var layers = [][]string{
	{"rollout", "examples", "docs"}, // the last two only hold files for the program
	{"internal/host", "internal/text", "internal/turn"},
	{"internal/fault"},
	{"internal/client", "internal/config", "internal/resume", "internal/task"},
	{"internal/sandbox"},
	{"internal/testkit"},
	{"python"},
	{"parser"},
	{"env", "policy", "search", "dataset"},
	{"context", "internal/fake"},
	{"agent"},
	{"internal/batch"},
	facesOfTheEngine,
	{"bench"},
	{"cmd/internal/program"},
	{"cmd/internal/job/order", "cmd/internal/job/starts"},
	{"cmd/internal/job/method"},
	{"cmd/internal/job"},
	{"cmd/internal/training", "cmd/internal/cluster", "cmd/internal/job/kinds"},
	{"cmd/internal/cli/metrics", "cmd/internal/cli/heapgoal"},
	{"cmd/internal/cli/bench", "cmd/internal/cli/doctor", "cmd/internal/cli/evaluate", "cmd/internal/cli/export", "cmd/internal/cli/manual", "cmd/internal/cli/serve", "cmd/internal/cli/view"},
	{"cmd/internal/cli", "cmd/internal/messagetypes"},
	{"cmd"},
	{"cmd/internal/e2e", "examples/tinylm"}, // programs that run focus
}

// facesOfTheEngine are the public packages of the engine. They lie above its core, which plays the agent loop.
var facesOfTheEngine = []string{"agent/batch", "agent/group"}

// layerOf returns the folder of a package and its layer, or -1.
func layerOf(pkg string) (string, int) {
	for ; pkg != "."; pkg = path.Dir(pkg) {
		if i := slices.IndexFunc(layers, func(folders []string) bool { return slices.Contains(folders, pkg) }); i >= 0 {
			return pkg, i
		}
	}
	return "", -1
}

// Apart from the faces of the engine, a package of the library has the layer of its top-level folder. An entry of its own
// would let it import upwards.
func TestTheLayersHaveNoException(t *testing.T) {
	for _, folder := range slices.Concat(layers...) {
		top, _, nested := strings.Cut(folder, "/")
		isProgram := top == "cmd" || top == "examples"
		isGroup := path.Dir(folder) == "internal"
		assert.True(t, !nested || isProgram || isGroup || slices.Contains(facesOfTheEngine, folder), "%s has a layer of its own: move it, or what it imports", folder)
	}
}

// A reader finds a group by its name, so there are few of them. Each says which others it may import.
func TestEachGroupSaysWhatItMayImport(t *testing.T) {
	rule := regexp.MustCompile(`Of the groups beside it, it may import (.*)\.`)
	for parent, most := range map[string]int{"internal": 12, "cmd/internal": 9} {
		groups, err := os.ReadDir("../" + parent)
		require.NoError(t, err)
		assert.LessOrEqual(t, len(groups), most, "put the new folder of %s into a group", parent)
		for _, group := range groups {
			folder := path.Join(parent, group.Name())
			own, layer := layerOf(folder)
			require.Equal(t, folder, own, "%s has no layer", folder)
			var below []string
			for _, other := range slices.Concat(layers[:layer]...) {
				if path.Dir(other) == parent {
					below = append(below, path.Base(other))
				}
			}
			readme, err := os.ReadFile("../" + folder + "/README.md")
			require.NoError(t, err)
			stated := rule.FindSubmatch(readme)
			require.NotNil(t, stated, "the README of %s has no sentence %q", folder, rule)
			assert.ElementsMatch(t, below, inBackticks(string(stated[1])), "the README of %s", folder)
		}
	}
}

func inBackticks(text string) (words []string) {
	for _, match := range regexp.MustCompile("`(\\w+)`").FindAllStringSubmatch(text, -1) {
		words = append(words, match[1])
	}
	return words
}

// goPackage is what go list says about a package.
type goPackage struct {
	ImportPath, Name                   string
	GoFiles                            []string
	Imports, TestImports, XTestImports []string
}

var goList = sync.OnceValues(exec.Command("go", "list", "-json=ImportPath,Name,GoFiles,Imports,TestImports,XTestImports", "../...").Output)

// packages returns the packages of the module by their folders.
func packages(t *testing.T) map[string]goPackage {
	out, err := goList()
	require.NoError(t, err)
	all := map[string]goPackage{}
	for list := json.NewDecoder(bytes.NewReader(out)); list.More(); {
		var p goPackage
		require.NoError(t, list.Decode(&p))
		all[strings.TrimPrefix(p.ImportPath, "focus/")] = p
	}
	require.Contains(t, all, "agent/batch")
	return all
}

func TestImportsPointDown(t *testing.T) {
	for pkg, listed := range packages(t) {
		folder, layer := layerOf(pkg)
		require.GreaterOrEqual(t, layer, 0, "%s has no layer", pkg)
		for _, name := range listed.Imports {
			if used, ours := strings.CutPrefix(name, "focus/"); ours {
				other, below := layerOf(used)
				assert.True(t, other == folder || below < layer, "%s imports %s", pkg, used)
			} else if strings.HasPrefix(name, "github.com/nats-io/") {
				assert.Equal(t, "cmd/internal/cluster/queue", pkg, "only the queue knows NATS")
			} else if pkg == "internal/batch/engine" {
				assert.NotContains(t, []string{"os", "io/fs", "path/filepath", "flag"}, name, "the engine knows no file or flag")
			}
		}
	}
}

// The viewer and the metrics read a run through rundir. Its layer lets it import the engine's tally, and so the engine too.
func TestTheFolderOfARunKnowsNoEngine(t *testing.T) {
	rundir, ok := packages(t)["internal/batch/rundir"]
	require.True(t, ok)
	assert.NotContains(t, rundir.Imports, "focus/internal/batch/engine")
}

// Such a test would compile and link the whole program after each edit of its package.
func TestNoTestOfTheLibraryImportsCmd(t *testing.T) {
	for pkg, listed := range packages(t) {
		if top, _, _ := strings.Cut(pkg, "/"); top == "cmd" || top == "examples" {
			continue
		}
		for _, name := range slices.Concat(listed.TestImports, listed.XTestImports) {
			assert.False(t, strings.HasPrefix(name+"/", "focus/cmd/"), "a test of %s imports %s: move it below cmd", pkg, name)
		}
	}
}

func TestInternalHasOnlyWhatSeveralFoldersUse(t *testing.T) {
	all := packages(t)
	users := map[string][]string{}
	for pkg, listed := range all {
		top, _, _ := strings.Cut(pkg, "/")
		for _, name := range slices.Concat(listed.Imports, listed.TestImports, listed.XTestImports) {
			if used := strings.TrimPrefix(name, "focus/"); used != pkg && !slices.Contains(users[used], top) {
				users[used] = append(users[used], top)
			}
		}
	}
	for pkg := range all {
		group, _ := layerOf(pkg)
		isPartOfSandbox := strings.HasPrefix(pkg, "internal/sandbox/")
		if path.Dir(group) == "internal" && !isPartOfSandbox && !slices.Contains(users[pkg], "internal") {
			assert.Greater(t, len(users[pkg]), 1, "only %v uses %s: move it to the folder's own internal", users[pkg], pkg)
		}
	}
}
