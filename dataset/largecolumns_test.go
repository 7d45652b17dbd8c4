package dataset

import (
	"bytes"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"focus/rollout"
)

var (
	document     = `"<` + strings.Repeat("é\\n", 2000) + `>"`
	documentHash = fmt.Sprintf("%x", sha256.Sum256([]byte(document)))
	longTruth    = `[` + strings.Repeat("1.50,", 1000) + `0]`
	// The column mine looks like the reference to the document.
	documentMeta = `{"mine":{"sha256":"` + documentHash + `"},"document":` + document + `,"level":1.50}`
)

func withDocument(name string) Tree {
	g := simple(name)
	g.Task.Meta, g.Task.Truth = json.RawMessage(documentMeta), json.RawMessage(longTruth)
	g.Text = func([]rollout.TokenID) string { return "x" }
	return g
}

func configWith(t testing.TB, dir string, l LargeColumns) Config {
	cfg := config(t, dir)
	cfg.LargeColumns = l
	return cfg
}

func TestLargeValuesAreReadAsTheyWereGiven(t *testing.T) {
	for mode, copies := range map[LargeColumns]int{"": 0, "repeat": 4, "once": 0} {
		dir := t.TempDir()
		write(t, configWith(t, dir, mode), withDocument("a"), simple("b"), withDocument("c"))
		require.Equal(t, mode.Format(), proved(t, dir).Format)
		require.Equal(t, copies, bytes.Count(shardFiles(t, dir)["samples-000000.arrows"], []byte(document)), mode)
		rows, _ := readRun(t, dir)
		for _, i := range []int{0, 1, 4, 5} {
			require.Equal(t, build(t, withDocument("a")).Samples[0].Info.Task, rows[i].Info.Task, mode)
		}
		require.JSONEq(t, `{"level":1.5}`, string(rows[2].Info.Task.Meta))
		require.Same(t, &rows[0].Info.Task.Meta[0], &rows[1].Info.Task.Meta[0], "the rows of a group share their task")
	}
}

// Rows that were built have no shared task, so the digest encodes the info of each as a whole.
func TestRepeatedValuesKeepTheirDigest(t *testing.T) {
	dir := t.TempDir()
	write(t, configWith(t, dir, "repeat"), withDocument("a"))
	rows := build(t, withDocument("a"))
	want := digest{format: FormatVersion}
	for _, s := range rows.Samples {
		require.NoError(t, want.addSample(s))
		whole, err := marshal(s.Info)
		require.NoError(t, err)
		require.True(t, bytes.Contains(shardFiles(t, dir)["samples-000000.arrows"], whole))
	}
	for _, n := range rows.Nodes {
		want.addNode(n)
	}
	sum, err := want.hex()
	require.NoError(t, err)
	require.Equal(t, sum, proved(t, dir).Digest)
}

func TestEpisodesWithLargeValuesAreIndependent(t *testing.T) {
	dir := t.TempDir()
	other := withDocument("b")
	other.Task.Meta = json.RawMessage(strings.Replace(documentMeta, "<", "!", 1))
	write(t, configWith(t, dir, "once"), withDocument("a"), other)
	run, err := Read(dir)
	require.NoError(t, err)
	firstLetters := ""
	for e, err := range run.Episodes() {
		require.NoError(t, err)
		firstLetters += e.Row["document"].(string)[:1]
		require.Equal(t, map[string]any{"sha256": documentHash}, e.Row["mine"])
		require.Equal(t, json.Number("1.50"), e.Truth.([]any)[0])
		clear(e.Row["mine"].(map[string]any))
		clear(e.Truth.([]any))
	}
	require.Equal(t, "<<!!", firstLetters)
}

func TestADamagedLargeValueIsReported(t *testing.T) {
	for problem, damage := range map[string]func(string) error{
		"file does not exist": os.Remove,
		"is damaged":          func(path string) error { return os.WriteFile(path, []byte(`"other"`), 0o600) },
	} {
		dir := t.TempDir()
		write(t, configWith(t, dir, "once"), withDocument("a"))
		require.NoError(t, damage(filepath.Join(dir, "columns", documentHash)))
		problems := mustVerify(t, dir).Problems
		require.Len(t, problems, 1)
		require.Contains(t, problems[0].Detail, problem)
		run, err := Read(dir)
		require.NoError(t, err)
		for _, err := range run.Samples() {
			require.ErrorIs(t, err, ErrDamaged)
			require.ErrorContains(t, err, "copy the run again with its folder columns/")
		}
	}
}

func TestAResumedRunKeepsItsWayToStoreLargeValues(t *testing.T) {
	for began, other := range map[LargeColumns]LargeColumns{"once": "repeat", "repeat": "once"} {
		whole, dir := t.TempDir(), t.TempDir()
		write(t, configWith(t, whole, began), withDocument("a"), withDocument("b"))
		write(t, configWith(t, dir, other))
		unfinished := filepath.Join(dir, "columns", "tmp-1")
		require.NoError(t, os.MkdirAll(filepath.Dir(unfinished), 0o700))
		require.NoError(t, os.WriteFile(unfinished, nil, 0o600))
		for i, name := range []string{"a", "b"} {
			// A run without shards may still change. After that, it needs no setting.
			w, err := Resume(configWith(t, dir, []LargeColumns{began, ""}[i]))
			require.NoError(t, err)
			require.NoError(t, w.Write(build(t, withDocument(name))))
			require.NoError(t, w.Close())
			_, err = Resume(configWith(t, dir, other))
			require.ErrorContains(t, err, "has begun with output.large_columns: "+string(began))
		}
		require.Equal(t, proved(t, whole).Digest, proved(t, dir).Digest)
		require.NoFileExists(t, unfinished)
	}
}

func TestTheWriterRefusesReferencesAndUnknownWays(t *testing.T) {
	_, err := Create(configWith(t, t.TempDir(), "twice"))
	require.ErrorContains(t, err, `large_columns: "twice" is neither repeat nor once`)
	w, err := Create(config(t, t.TempDir()))
	require.NoError(t, err)
	rows := build(t, simple("a"))
	rows.Samples[1].Info.Task.Large = [][]string{{"truth"}}
	require.ErrorContains(t, w.Write(rows), "the writer needs its values")
	require.NoError(t, w.Close())
}
