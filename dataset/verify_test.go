package dataset

import (
	"bytes"
	"encoding/json"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"focus/internal/testkit/slowtest"
	"focus/rollout"
)

// unchecked writes rows as the writer does, but without its checks.
func unchecked(t *testing.T, dir string, groups ...Rows) *Writer {
	t.Helper()
	cfg := config(t, dir)
	w, err := Create(cfg)
	require.NoError(t, err)
	for _, r := range groups {
		var infos []infoJSON
		for _, s := range r.Samples {
			info, err := marshal(s.Info)
			require.NoError(t, err)
			infos = append(infos, infoJSON{rest: info})
		}
		require.NoError(t, w.append(r, infos))
	}
	require.NoError(t, w.Close())
	require.NoError(t, w.Abort())
	return w
}

// requireSameReport compares what the writer finds in its run with what anybody else finds.
func requireSameReport(t *testing.T, w *Writer) {
	t.Helper()
	want, wantErr := Verify(w.cfg.Dir)
	got, err := w.Verify()
	require.Equal(t, wantErr, err)
	require.Equal(t, want, got)
}

func TestReceiptsMatchWhatIsUnchanged(t *testing.T) {
	dir := t.TempDir()
	w := unchecked(t, dir, build(t, branched("a")), build(t, folded("b")))
	shard := w.manifest.Shards[0]
	written := w.receipts[shard.Name]
	samples, _ := readRun(t, dir)
	for i, s := range samples {
		require.True(t, s.hasFingerprint(written.prefixesOf(i)), "row %d", i)
	}
	samples[0].Pictures = []PictureSpan{{}}
	require.False(t, samples[0].hasFingerprint(written.prefixesOf(0)), "a picture changes the prefixes")

	f, err := os.OpenFile(filepath.Join(dir, shard.Name), os.O_RDWR|os.O_APPEND, 0)
	require.NoError(t, err)
	require.True(t, written.covers(shard, f))
	require.False(t, written.covers(Shard{Bytes: shard.Bytes + 1, SHA256: shard.SHA256}, f))
	require.False(t, written.covers(Shard{Bytes: shard.Bytes, SHA256: "00"}, f))
	_, err = f.WriteString("x")
	require.NoError(t, err)
	require.False(t, written.covers(shard, f), "the file has grown")
	require.NoError(t, f.Close())
}

// Verify finds everything that the writer refuses.
func TestVerifyFindsEachDamage(t *testing.T) {
	for _, p := range damages() {
		t.Run(p.name, func(t *testing.T) {
			dir := t.TempDir()
			rows := build(t, branched("a"))
			p.change(&rows)
			requireSameReport(t, unchecked(t, dir, build(t, simple("b")), rows))
			r := mustVerify(t, dir)
			found := slices.ContainsFunc(r.Problems, func(q Problem) bool { return q.Check == p.err.Error() })
			require.True(t, found, "want %q, got %v", p.err, r.Problems)
			for _, q := range r.Problems {
				require.Contains(t, []string{"shards/samples-000000.arrows", "shards/nodes-000000.arrows"}, q.File)
				if p.rollout != "" && q.Check == p.err.Error() && q.Row >= 0 {
					require.GreaterOrEqual(t, q.Row, 2, "the first two rows are right")
				}
			}
		})
	}
}

func TestVerifyNamesFileAndRow(t *testing.T) {
	dir := t.TempDir()
	rows := build(t, branched("a"))
	fillMask(rows.Samples[1], 0)
	unchecked(t, dir, build(t, simple("b")), rows)
	r := mustVerify(t, dir)
	require.Equal(t, []Problem{{
		File: "shards/samples-000000.arrows", Row: 3, Check: ErrTrainTwice.Error(),
		Detail: "tree a, rollout a-b, row 0, turn 0: a sampled token would be trained twice: turn 0 of node 1 has loss here and in rollout a-a, row 0",
	}}, r.Problems)
}

func TestVerifyFindsATreeThatIsWrittenTwice(t *testing.T) {
	dir := t.TempDir()
	unchecked(t, dir, build(t, branched("a")), build(t, simple("b")), build(t, branched("a")))
	r := mustVerify(t, dir)
	checks := map[string]bool{}
	for _, p := range r.Problems {
		checks[p.Check] = true
	}
	require.True(t, checks[ErrTrainTwice.Error()] && checks[ErrIdentity.Error()], "%v", r.Problems)
}

// TestFlippedBytesAreCaught flips bits in each file of a run and in the
// manifest.
func TestFlippedBytesAreCaught(t *testing.T) {
	dir := t.TempDir()
	w := unchecked(t, dir, build(t, branched("a")), build(t, failedGroup("b")))
	files := []string{ManifestName, "shards/samples-000000.arrows", "shards/nodes-000000.arrows"}
	for _, name := range files {
		path := filepath.Join(dir, name)
		data, err := os.ReadFile(path)
		require.NoError(t, err)
		step := max(1, len(data)/slowtest.Size(t, 40, 150))
		for i := 0; i < len(data); i += step {
			bad := bytes.Clone(data)
			bad[i] ^= 1 << (i % 8)
			require.NoError(t, os.WriteFile(path, bad, 0o644))
			requireSameReport(t, w)
			r, err := verify(dir, memoryOf(t), 1, nil)
			if err == nil && r.OK() {
				require.Equal(t, ManifestName, name)
				require.True(t, sameManifest(data, bad), "a flip at %d of %s went unnoticed:\n%s", i, name, bad)
			}
		}
		require.NoError(t, os.WriteFile(path, data, 0o644))
	}
	proved(t, dir)
}

// sameManifest compares manifests without white space.
func sameManifest(a, b []byte) bool {
	var x, y Manifest
	return json.Unmarshal(a, &x) == nil && json.Unmarshal(b, &y) == nil && inText(x) == inText(y)
}

func inText(m Manifest) string { b, _ := json.Marshal(m); return string(b) }

func TestVerifyFindsDamage(t *testing.T) {
	put := func(name string) func(t *testing.T, dir string) {
		return func(t *testing.T, dir string) {
			require.NoError(t, os.WriteFile(filepath.Join(dir, name), nil, 0o644))
		}
	}
	edit := func(change func(m *Manifest)) func(t *testing.T, dir string) {
		return func(t *testing.T, dir string) {
			m, err := readManifest(dir)
			require.NoError(t, err)
			change(&m)
			w := Writer{cfg: Config{Dir: dir, FS: fastFS{}}, manifest: m, entries: map[string][]byte{}}
			require.NoError(t, w.writeManifest())
		}
	}
	for name, c := range map[string]struct {
		damage func(t *testing.T, dir string)
		check  string
		says   string
	}{
		"file gone":        {func(t *testing.T, dir string) { remove(t, dir, "shards/nodes-000001.arrows") }, checkFile, "no such file"},
		"file cut":         {func(t *testing.T, dir string) { cutFile(t, dir, "shards/samples-000001.arrows") }, checkFile, "bytes, the manifest says"},
		"unlisted shard":   {put("shards/samples-000007.arrows"), checkUnexpected, "does not list it"},
		"temporary file":   {put("shards/samples-000002.arrows.tmp"), checkUnexpected, "does not list it"},
		"unfinished":       {edit(func(m *Manifest) { m.State = StateOpen }), checkUnfinished, "the job is still running, or its process was killed"},
		"row count":        {edit(func(m *Manifest) { m.Shards[0].Rows++ }), checkFile, "2 rows, the manifest says 3"},
		"kind count":       {edit(func(m *Manifest) { m.Shards[0].Kinds[KindFold]++ }), checkCounts, "rows by kind"},
		"run id":           {edit(func(m *Manifest) { m.RunID = "run-2" }), checkFile, "belongs to run run-1"},
		"hash":             {edit(func(m *Manifest) { m.Shards[0].SHA256 = "00" }), checkFile, "SHA-256"},
		"shards exchanged": {edit(func(m *Manifest) { a, b := &m.Shards[0], &m.Shards[1]; a.Name, b.Name = b.Name, a.Name }), checkFile, "the manifest says"},
		"nodes not listed": {edit(func(m *Manifest) { m.Shards = m.Shards[:3] }), ErrTree.Error(), "its tree has no nodes"},
	} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			cfg := config(t, dir)
			cfg.ShardBytes = 1
			write(t, cfg, branched("a"), simple("b"))
			c.damage(t, dir)
			r := mustVerify(t, dir)
			require.True(t, slices.ContainsFunc(r.Problems, func(p Problem) bool {
				return p.Check == c.check && bytes.Contains([]byte(p.String()), []byte(c.says))
			}), "%v", r.Problems)
			require.Equal(t, c.check == checkFile, r.Digest == "", "a run that could not be read has no digest")
		})
	}
}

func TestVerifyFindsAnotherConfig(t *testing.T) {
	dir := t.TempDir()
	cfg := config(t, dir)
	w, err := Create(cfg)
	require.NoError(t, err)
	require.NoError(t, w.Write(build(t, simple("a"))))
	require.NoError(t, w.Seal())
	w.cfg.Metadata.Config = json.RawMessage(`{"seed":2}`)
	require.NoError(t, w.Write(build(t, simple("b"))))
	require.NoError(t, w.Close())
	r := mustVerify(t, dir)
	require.Equal(t, checkMetadata, r.Problems[0].Check)
}

func TestVerifyNeedsARun(t *testing.T) {
	_, err := Verify(t.TempDir())
	require.ErrorIs(t, err, ErrNoRun)
}

// The digest does not depend on order, times, attempts or servers. It depends
// on everything else.
func TestWhatTheDigestDependsOn(t *testing.T) {
	digest := func(t *testing.T, groups ...Tree) Report {
		dir := t.TempDir()
		write(t, config(t, dir), groups...)
		return proved(t, dir)
	}
	base := digest(t, branched("a"), failedGroup("b"))
	same := map[string]func(a, b *Tree){
		"servers": func(a, _ *Tree) { edgeOf(*a, 1)[0].Server = "elsewhere" },
		"times": func(a, _ *Tree) {
			edgeOf(*a, 1)[0].Timing = rollout.Timing{Started: time.UnixMicro(5), Generate: time.Hour, Apply: time.Minute}
		},
		"attempts": func(a, _ *Tree) { a.Nodes[3].Attempt = 4 },
		"error's text": func(_, b *Tree) {
			b.Nodes[2].State.Failure = &rollout.Failure{Class: rollout.FailureInfrastructure, Cause: "connection", Detail: "host 7"}
		},
	}
	for name, change := range same {
		t.Run(name, func(t *testing.T) {
			a, b := branched("a"), failedGroup("b")
			change(&a, &b)
			require.Equal(t, base.Digest, digest(t, a, b).Digest)
		})
	}
	t.Run("order", func(t *testing.T) {
		got := digest(t, failedGroup("b"), branched("a"))
		require.Equal(t, base.Digest, got.Digest)
		require.NotEqual(t, base.IDsSHA256, got.IDsSHA256, "the ids are hashed in file order")
	})
	other := map[string]func(a, b *Tree){
		"token":   func(a, _ *Tree) { u := edgeOf(*a, 2)[0]; u.Context = u.Prefix().Append(201, 201) },
		"logprob": func(a, _ *Tree) { edgeOf(*a, 2)[0].Logprobs[0] = -0.125 },
		"reward":  func(a, _ *Tree) { edgeOf(*a, 2)[0].Transition.Outcome = new(0.5) },
		"credit":  func(a, _ *Tree) { a.Nodes[1].Advantages[0] = 1 },
		"no credit": func(a, _ *Tree) {
			for i := range a.Nodes {
				a.Nodes[i].Advantages = nil
			}
		},
		"value": func(a, _ *Tree) { a.Nodes[1].Value = new(0.75) },
		"prior": func(a, _ *Tree) { a.Nodes[1].Prior = nil },
		"seed":  func(a, _ *Tree) { edgeOf(*a, 2)[0].Sampling.Seed = 8 },
		"top_k": func(a, _ *Tree) { edgeOf(*a, 2)[0].Sampling.TopK = 8 },
		"cause": func(_, b *Tree) {
			b.Nodes[2].State.Failure = &rollout.Failure{Class: rollout.FailureInfrastructure, Cause: "timeout"}
		},
	}
	for name, change := range other {
		t.Run(name, func(t *testing.T) {
			a, b := branched("a"), failedGroup("b")
			change(&a, &b)
			require.NotEqual(t, base.Digest, digest(t, a, b).Digest)
		})
	}
}

func TestReportCounts(t *testing.T) {
	dir := t.TempDir()
	write(t, config(t, dir), branched("a"), folded("b"), failedGroup("c"))
	r := proved(t, dir)
	require.Equal(t, map[Kind]int{KindTask: 6, KindFold: 1}, r.Kinds)
	require.Equal(t, []int{3, 3, 6, 2, 0}, []int{r.Groups, r.Trees, r.Rollouts, r.Failed, r.Unscored})
	require.EqualValues(t, 10+7+3, r.SampledTokens)
	require.EqualValues(t, 7+7+2, r.LossTokens, "the shared turn once, the failed rollout not at all")
	var text bytes.Buffer
	require.NoError(t, r.WriteText(&text))
	require.Contains(t, text.String(), "6 in 3 trees of 3 groups; 2 failed, 0 unscored")
	require.Contains(t, text.String(), r.Digest)
	require.Contains(t, text.String(), "verified: ")
}
