package dataset

import (
	"bytes"
	"encoding/json"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"focus/rollout"
)

var update = flag.Bool("update", false, "write the golden run of this format version")

// goldenDir has a run in the first of the two current formats. A new pair of formats gets its own folder,
// and this one stays.
var goldenDir = fmt.Sprintf("testdata/v%d", repeatingFormat)

// The rows of a fixed group give exactly the bytes of the golden files, and
// these verify.
func TestGoldenRun(t *testing.T) {
	dir := t.TempDir()
	if *update {
		dir = goldenDir
		require.NoError(t, os.RemoveAll(dir))
	}
	write(t, configWith(t, dir, largeRepeated), append(goldenGroups(), withArrays("g"), withPictures(t, "h"))...)
	require.Equal(t, shardFiles(t, goldenDir), shardFiles(t, dir))
	want, err := os.ReadFile(filepath.Join(goldenDir, ManifestName))
	require.NoError(t, err)
	got, err := os.ReadFile(filepath.Join(dir, ManifestName))
	require.NoError(t, err)
	require.Equal(t, string(want), string(got))

	r := proved(t, goldenDir)
	require.Equal(t, "ed8fddbe8d2bb88a03c88881943ccf1ce14637a0ac88aa2bb7c763f099b7abfc", r.IDsSHA256)
	require.Equal(t, "b8c5d627f9d419ab14ea41c95d3f7882993d02acacfd7875d5ce3742d5b8e93c", r.Digest)
}

// Files of format 4 keep their digest. The same rows have that digest in format 5 too.
func TestGoldenRunOfVersion4(t *testing.T) {
	const old = "testdata/v4"
	r := proved(t, old)
	require.Equal(t, "4059a2caaaed2e7675e812d51dd7d63e9ea28dff617fdfcfc989e12d8ba9cfc6", r.IDsSHA256)
	require.Equal(t, "5f2dc16bd6b21899929910691b62c4a92fa8b553c4edc14cf1e658642a2348fb", r.Digest)

	groups := append(goldenGroups(), withArrays("g"))
	dir := t.TempDir()
	write(t, config(t, dir), groups...)
	require.Equal(t, r.Digest, proved(t, dir).Digest)
	require.NoDirExists(t, filepath.Join(dir, "pictures"))
}

// Files of format 3 still verify and keep their digest.
func TestGoldenRunOfVersion3(t *testing.T) {
	const old = "testdata/v3"
	r := proved(t, old)
	require.Equal(t, "2efae9fe445ed307e07ed853d9387c7d93c3f5419187c5fa3a675960dc544588", r.IDsSHA256)
	require.Equal(t, "98d9731935dc25899bebd2c50d078c7ba039baf694d779cfca128a12e3b505f3", r.Digest)
}

// goldenGroups has a group with each optional column.
func goldenGroups() []Tree {
	call := rollout.Assistant("x")
	call.ToolCalls = []rollout.ToolCall{{ID: "c1", Name: "add", Arguments: json.RawMessage(`{"a": 1}`)}}
	s := rollout.NewState(task("t"), []rollout.Message{rollout.User("hello")}, nil, nil).WithMessages(call)
	calls := chains("f", s.WithTurn(done(sampled(rollout.NewTokens(ids(10, 5)...), ids(100, 3)...), 1)))
	calls.Tools = []rollout.ToolSchema{{Name: "add", Description: "a <b>", Parameters: json.RawMessage(`{"type": "object", "properties": {}}`)}}
	return append(crashGroups(), offAnchor("e"), calls)
}

// Files of format 2 still verify and keep their digest.
func TestGoldenRunOfVersion2(t *testing.T) {
	const old = "testdata/v2"
	r := proved(t, old)
	require.Equal(t, "d482c5cd3c21287100c17cf0ad69dce0020d39cbb202ed27a9822751fdfe3074", r.IDsSHA256)
	require.Equal(t, "0edf0693ca7a1000e1a9ee30602d44b4cc70a91ca41077b3151adbcb46bf57dc", r.Digest)
}

// Files of format 1 still verify and keep their digest. They have the same rows as a new run.
func TestGoldenRunOfVersion1(t *testing.T) {
	const old = "testdata/v1"
	r := proved(t, old)
	require.Equal(t, "cb82a59d13041247a557bc9cd06c6f99698f7e10cb0653874847609fc59c7afa", r.IDsSHA256)
	require.Equal(t, "4ca4f0f43a3f905f39e93b3aac695357d87d2dffbcdfbd05071d077e9722fd89", r.Digest)

	dir := t.TempDir()
	write(t, config(t, dir), crashGroups()...)
	was, _ := readRun(t, old)
	is, _ := readRun(t, dir)
	for _, s := range is {
		require.GreaterOrEqual(t, s.TrainedRollouts, int32(0))
		s.TrainedRollouts = -1 // format 1 does not have it
	}
	require.Equal(t, was, is)

	into := t.TempDir()
	require.NoError(t, os.CopyFS(into, os.DirFS(old)))

	// One run must not have files of two formats.
	name := filepath.Join(into, ManifestName)
	text, err := os.ReadFile(name)
	require.NoError(t, err)
	require.NoError(t, os.WriteFile(name, bytes.Replace(text, []byte(`"format": 1`), []byte(`"format": 3`), 1), 0o600))
	mixed := mustVerify(t, into)
	require.False(t, mixed.OK())
	require.Equal(t, "its format is 1, the manifest says 3", mixed.Problems[0].Detail)
}

func TestNothingIsAddedToARunOfAnOlderFormat(t *testing.T) {
	for format := oldestFormat; format < repeatingFormat; format++ {
		old, dir := fmt.Sprintf("testdata/v%d", format), t.TempDir()
		require.NoError(t, os.CopyFS(dir, os.DirFS(old)))
		_, err := Resume(config(t, dir))
		require.ErrorContains(t, err, fmt.Sprintf("has format %d, and this focus writes %d", format, FormatVersion))
		require.Equal(t, shardFiles(t, old), shardFiles(t, dir))
		require.Equal(t, format, proved(t, dir).Format)
	}
}

func TestOnlyAnEndlessRunGoesOnUnderOtherRules(t *testing.T) {
	cfg := config(t, t.TempDir())
	write(t, cfg, simple("a"))
	cfg.Metadata.Rules = 9
	cfg.Metadata.Estimator = "the new default"
	_, err := Resume(cfg)
	require.ErrorContains(t, err, "other rules")

	cfg.ForgetTrees = true
	w, err := Resume(cfg)
	require.NoError(t, err)
	require.NoError(t, w.Write(build(t, simple("b"))))
	require.NoError(t, w.Close())
	proved(t, cfg.Dir)

	cfg.Metadata.Estimator = "a third one"
	_, err = Resume(cfg)
	require.ErrorContains(t, err, "another config")
}
