package python

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"focus/env"
	"focus/internal/testkit/slowtest"
	"focus/rollout"
)

// diary opens an environment of testdata/diaries.py in a folder of its own. It returns what the user is told.
func diary(t *testing.T, c EnvConfig) (*World, *strings.Builder) {
	text, err := os.ReadFile("testdata/diaries.py")
	require.NoError(t, err)
	c.Path = file(t, "diaries.py", string(text))
	h, told := newHost(t, 1, time.Minute), &strings.Builder{}
	h.Notice = told
	return open(t, h, c), told
}

func use(t *testing.T, w *World, s env.Session, tool, arguments string) string {
	t.Helper()
	_, tr, err := w.Step(t.Context(), s, calls(tool, arguments))
	require.NoError(t, err)
	return tr.Observations[0].Content
}

func requireOwnHistories(t *testing.T, w *World) {
	t.Helper()
	all := map[string]env.Session{"": begin(t, w, boxTask(0))}
	for _, words := range []string{"a", "ab", "ac", "abd", "abe", "acf"} {
		s, err := w.fork(t.Context(), all[words[:len(words)-1]])
		require.NoError(t, err)
		use(t, w, s, "write", `{"word":"`+words[len(words)-1:]+`"}`)
		all[words] = s
	}
	for words, s := range all {
		if len(words) > 1 {
			require.Equal(t, words, use(t, w, s, "read", `{}`))
		}
	}
}

// Wherever an environment keeps its state, each branch reads its own words and those before it.
func TestABranchHasItsOwnHistory(t *testing.T) {
	slowtest.Mark(t)
	t.Parallel()
	for _, c := range []struct {
		EnvConfig
		why string // it is replayed
	}{
		{EnvConfig{Name: "Memory"}, ""},
		{EnvConfig{Name: "Harmless"}, ""},
		{EnvConfig{Name: "Says"}, ""},
		{EnvConfig{Name: "Copies"}, ""},
		{EnvConfig{Name: "Memory", Branching: "replay"}, "env.branching says so"},
		{EnvConfig{Name: "Appended"}, "reads what it has written"},
		{EnvConfig{Name: "Measured"}, "reads what it has written"},
		{EnvConfig{Name: "Late"}, "writes a file"},
		{EnvConfig{Name: "Late", Threads: 2}, "writes a file"},
		{EnvConfig{Name: "Process"}, "starts a process"},
		{EnvConfig{Name: "Thread"}, "writes a file"},
		{EnvConfig{Name: "Task"}, "writes a file"},
		{EnvConfig{Name: "Database"}, "opens a database"},
		{EnvConfig{Name: "Shelved"}, "now replay"}, // the reason depends on which dbm this Python has
		{EnvConfig{Name: "Global"}, "changes PAGES"},
		{EnvConfig{Name: "Attribute"}, "changes Attribute.pages"},
		{EnvConfig{Name: "Library"}, "changes STORE.data"},
		{EnvConfig{Name: "Slot"}, "changes SHELF"},
		{EnvConfig{Name: "Method"}, "changes METHOD"},
		{EnvConfig{Name: "Partial"}, "changes PARTIAL"},
		{EnvConfig{Name: "Large"}, "changes USERS"},
		{EnvConfig{Name: "Local"}, "changes LOCAL"},
		{EnvConfig{Name: "Singleton"}, "changes the results of only_pages"},
		{EnvConfig{Name: "Cached"}, "changes the results of pages_of"},
		{EnvConfig{Name: "Computes"}, ""},
		{EnvConfig{Name: "Named"}, "changes the variables of Named"},
		{EnvConfig{Name: "Closure"}, "a copy would share"},
		{EnvConfig{Name: "Locked"}, "cannot pickle"},
		{EnvConfig{Name: "Tells", Ignore: "[0-9a-f]{32}"}, "changes a file"},
	} {
		t.Run(c.Name, func(t *testing.T) {
			w, told := diary(t, c.EnvConfig)
			requireOwnHistories(t, w)
			require.Equal(t, c.why != "", strings.Contains(told.String(), "the actions of"), told.String())
			require.Contains(t, told.String(), c.why)
		})
	}
}

// The second source of a mixture finds its file imported, so it sees no audit event of the connection.
func TestAConnectionOfAnEarlierSourceIsShared(t *testing.T) {
	t.Parallel()
	c := EnvConfig{Path: file(t, "rows.py", `
import sqlite3, uuid
BASE = sqlite3.connect(":memory:")
BASE.execute("create table words (name, word)")
class Rows:
    tools = ["read", "write"]
    def reset(self, **row):
        self.name = uuid.uuid4().hex
    def write(self, word: str):
        BASE.execute("insert into words values (?, ?)", [self.name, word])
    def read(self):
        return "".join(word for (word,) in BASE.execute("select word from words where name = ?", [self.name]))
`)}
	h := newHost(t, 1, time.Minute)
	for range 2 {
		requireOwnHistories(t, open(t, h, c))
	}
}

func TestRealViewsOfArraysStayViews(t *testing.T) {
	interpreter := os.Getenv("FOCUS_WORLDS_PYTHON")
	if interpreter == "" {
		t.Skip("FOCUS_WORLDS_PYTHON is not set to a Python with NumPy")
	}
	t.Setenv("FOCUS_PYTHON", interpreter)
	w, told := diary(t, EnvConfig{Name: "View"})
	requireOwnHistories(t, w)
	require.Contains(t, told.String(), "from its view")
}

func TestAReplayThatDiffersIsNoScore(t *testing.T) {
	slowtest.Mark(t)
	t.Parallel()
	w, _ := diary(t, EnvConfig{Name: "Tells", OnError: "zero"})
	require.Equal(t, env.ByReplay, w.Abilities().Branching())
	w.Folds = true
	s, err := w.Abilities().Fork(t.Context(), begin(t, w, boxTask(0)))
	require.NoError(t, err)
	_, _, err = w.Step(t.Context(), s, rollout.Text{})
	require.ErrorContains(t, err, "env.ignore")
	require.Equal(t, "replay_differs", rollout.InfrastructureFailure(err, "").Cause)

	w, _ = diary(t, EnvConfig{Name: "Tells", Ignore: `\d+`})
	said := func(text string) string {
		return w.Abilities().ObservationHash(&rollout.Transition{Observations: []rollout.Message{rollout.User(text)}})
	}
	require.Equal(t, said("in 1"), said("in 22"))
	require.NotEqual(t, said("in 1"), said("at 1"))
}

// The user's own package is often beside the job's folder, on PYTHONPATH or installed with -e.
func TestAModuleOnThePathIsShared(t *testing.T) {
	t.Setenv("PYTHONPATH", filepath.Dir(file(t, "backend.py", "PAGES = {}\ndef page(name):\n    return PAGES.setdefault(name, [])\n")))
	w := open(t, newHost(t, 1, time.Minute), EnvConfig{Path: file(t, "front.py", `
import uuid
from backend import page
class Front:
    tools = ["read", "write"]
    def reset(self, **row):
        self.name = uuid.uuid4().hex
    def write(self, word: str):
        page(self.name).append(word)
    def read(self):
        return "".join(page(self.name))
`)})
	requireOwnHistories(t, w)
}
