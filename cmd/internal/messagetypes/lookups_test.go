package main

import (
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// mypy checks the key in frame["limit"], but not in frame.get("limit") or `"limit" in frame`. These tests check
// such keys, which would otherwise silently be missing after a json tag has changed.

const worker = repository + "/python/focus_worker"

// matchesIn returns the texts that the groups of a pattern match in a file, or in the Python files of a folder.
func matchesIn(t *testing.T, root, pattern string) (found []string) {
	expression := regexp.MustCompile(pattern)
	require.NoError(t, filepath.WalkDir(root, func(path string, _ fs.DirEntry, err error) error {
		if err != nil || path != root && filepath.Ext(path) != ".py" || filepath.Ext(path) == "" {
			return err
		}
		text, err := os.ReadFile(path)
		for _, groups := range expression.FindAllStringSubmatch(string(text), -1) {
			found = append(found, strings.Join(groups[1:], ""))
		}
		return err
	}))
	require.NotEmpty(t, found, "nothing in %s matches %s", root, pattern)
	return found
}

// lookupsIn returns the keys that Python code looks for in the variables that match a pattern.
func lookupsIn(t *testing.T, root, variable string) []string {
	return matchesIn(t, root, `(?:`+variable+`)\.get\("(\w+)"|"(\w+)" (?:not )?in [\w.]*(?:`+variable+`)[^\w.\[]`)
}

// missing returns the keys that are not among the known ones.
func missing(keys, known []string) []string {
	return slices.DeleteFunc(keys, func(key string) bool { return slices.Contains(known, key) })
}

func TestTheWorkerLooksOnlyForKeysThatAFrameCanHave(t *testing.T) {
	sent := allKeys(classesOf(t, workerStub())["SentFrame"])
	added := matchesIn(t, worker+"/runtime/frames.pyi", `(?m)^    (\w+): `)
	assert.Empty(t, missing(lookupsIn(t, worker, `frame|FRAME\.get\(\)`), slices.Concat(sent, added)))
}

func TestTheMethodsLookOnlyForKeysThatGoWrites(t *testing.T) {
	known := []string{"needs"} // loading.py looks for it in its own answer
	for _, c := range classesOf(t, methodStub()) {
		if c.origin.direction == goWrites {
			known = append(known, allKeys(c)...)
		}
	}
	assert.Empty(t, missing(lookupsIn(t, worker+"/methods", `given|answer|news|start|change|node`), known))
}
