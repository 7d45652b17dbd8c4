package dataset

import (
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"hash"
	"math"
	"path/filepath"
	"slices"
	"strings"

	"github.com/apache/arrow/go/v17/arrow/memory"

	"focus/dataset/internal/hashsort"
)

// Names of checks that are not about one row.
const (
	checkFile       = "file"
	checkUnexpected = "unexpected file"
	checkUnfinished = "unfinished run"
	checkCounts     = "counts"
	checkMetadata   = "metadata"
)

// Verify checks a finished run and reports all problems. It returns an error
// only if there is no run to check: [ErrNoRun], or a manifest that does not
// parse. For a large run it uses a temporary file, and also fails if that cannot be read.
func Verify(dir string) (Report, error) { return verify(dir, uncleared{recycled}, recentIDs, nil) }

// Verify is [Verify] for the run of a closed writer. It reads all files back and finds the same
// problems, but is faster: it does not compute a SHA-256 again for bytes that have not changed.
func (w *Writer) Verify() (Report, error) {
	return verify(w.cfg.Dir, uncleared{recycled}, recentIDs, w.receipts)
}

// VerifyNewest is [Writer.Verify] for an endless run, whose end must not take longer with its age. It checks only the
// last shards that this writer has closed, as many as fit into 256 MiB, and at least one pair. The report describes
// only these.
func (w *Writer) VerifyNewest() (Report, error) {
	m, err := readManifest(w.cfg.Dir)
	if err != nil {
		return Report{}, fmt.Errorf("verify: %w", err)
	}
	missing, err := w.missingPairs()
	if err != nil {
		return Report{}, fmt.Errorf("verify: %w", err)
	}
	const most = 256 << 20
	from, size := m.next(), int64(0)
	for _, p := range slices.Backward(m.Pairs()) {
		_, isOwn := w.receipts[nameShard(tableNodes, p.Number)]
		isFull := size > 0 && size+p.Bytes() > most
		if !isOwn || isFull || missing[p.Number] != "" {
			break
		}
		from = p.Number
		size += p.Bytes()
	}
	return verifyFrom(w.cfg.Dir, from, uncleared{recycled}, recentIDs, w.receipts)
}

// verify keeps about maxIDs ids in memory.
func verify(dir string, mem memory.Allocator, maxIDs int, receipts map[string]receipt) (Report, error) {
	return verifyFrom(dir, 0, mem, maxIDs, receipts)
}

// verifyFrom checks the pairs from the one with the number from on.
func verifyFrom(dir string, from int, mem memory.Allocator, maxIDs int, receipts map[string]receipt) (Report, error) {
	m, err := readManifest(dir)
	if err != nil {
		return Report{}, fmt.Errorf("verify: %w", err)
	}
	v := newVerifier(&Run{Dir: dir, Manifest: m, mem: mem, receipts: receipts, tasks: &taskReader{dir: dir}}, maxIDs)
	defer v.close()
	if m.State == StateOpen {
		v.problem(ManifestName, -1, checkUnfinished, "the job is still running, or its process was killed")
	}
	v.run.seen = v.metadata
	v.unexpected()
	m.Shards = slices.DeleteFunc(m.Shards, func(s Shard) bool {
		_, number, _ := s.parse()
		return number < from
	})
	v.run.Manifest = m
	v.report.Shards = len(m.Shards)
	for at := 0; at < len(m.Shards); {
		_, number, _ := m.Shards[at].parse()
		end := at
		for end < len(m.Shards) {
			if _, n, _ := m.Shards[end].parse(); n != number {
				break
			}
			end++
		}
		v.pair(m.Shards[at:end])
		at = end
	}
	report, err := v.done()
	if errors.Is(err, errRepeats) {
		return verifyFrom(dir, from, mem, math.MaxInt, receipts) // to find the rows
	}
	return report, err
}

// verifier reads a run once, with one tree in memory at a time.
type verifier struct {
	run    *Run
	report Report
	ids    hash.Hash
	digest digest
	unread bool
	// pictures has the hashes that the rows name.
	pictures hashsort.Sorter
	// first is the metadata of the first file.
	first     *Metadata
	firstName string
	*seen
}

func newVerifier(run *Run, maxIDs int) *verifier {
	m := run.Manifest
	return &verifier{
		run: run, ids: sha256.New(), seen: newSeen(maxIDs), digest: digest{format: m.Format},
		report: Report{
			RunID: m.RunID, Format: m.Format, State: m.State, Finished: m.Finished, Shards: len(m.Shards), Deleted: m.Deleted,
			Kinds: map[Kind]int{}, Problems: []Problem{},
		},
	}
}

func (v *verifier) close() {
	v.pictures.Close()
	v.digest.rows.Close()
	v.aside.Close()
}

func (v *verifier) problem(file string, row int, check, format string, args ...any) {
	v.report.add(Problem{File: file, Row: row, Check: check, Detail: fmt.Sprintf(format, args...)})
}

func (v *verifier) done() (r Report, err error) {
	if err := v.checkPictureFiles(); err != nil {
		return r, err
	}
	r = v.report
	v.setAside(&r)
	for _, s := range v.run.Manifest.Shards {
		r.Bytes += s.Bytes
	}
	if !v.unread {
		r.IDsSHA256 = hex.EncodeToString(v.ids.Sum(nil))
		r.Digest, err = v.digest.hex()
	}
	return r, errors.Join(err, v.distinct())
}

// unexpected reports files in the shards folder that are not in the manifest.
func (v *verifier) unexpected() {
	names, err := list(filepath.Join(v.run.Dir, shardsDir))
	if err != nil {
		v.problem(shardsDir, -1, checkFile, "%v", err)
	}
	listed := v.run.Manifest.listed()
	for _, name := range names {
		path := shardsDir + "/" + name
		// Somebody may have deleted only one shard of a pair, and the other has left the manifest with it.
		if !listed[path] && !v.run.Manifest.mayHaveDeleted(path) {
			v.problem(path, -1, checkUnexpected, "the manifest does not list it")
		}
	}
}

// metadata checks that all files describe the same run.
func (v *verifier) metadata(s Shard, md Metadata, format int) {
	if want := v.run.Manifest.Format; format != want {
		v.problem(s.Name, -1, checkMetadata, "its format is %d, the manifest says %d", format, want)
	}
	if v.first == nil {
		v.first, v.firstName = &md, s.Name
	}
	if !v.first.sameRun(md) {
		v.problem(s.Name, -1, checkMetadata, "what it says about the run differs from %s", v.firstName)
	} else if md.Rules != v.first.Rules {
		v.first, v.firstName = &md, s.Name // the later files must be like the first one with the new rules
	}
}

// pair checks the shards with one number.
func (v *verifier) pair(shards []Shard) {
	p := &pair{v: v, kinds: map[Kind]int{}}
	for _, s := range shards {
		if t, _, _ := s.parse(); t == tableSamples {
			p.samplesShard = s
		} else {
			p.nodesShard = s
		}
	}
	if err := p.walk(); errors.Is(err, ErrDeleted) {
		v.unread = true
	} else if err != nil {
		v.unread = true
		v.problem(p.failed, -1, problemOf(err), "%s", strings.TrimPrefix(err.Error(), "read "+p.failed+": "))
	}
}

// problemOf returns the name of the check that an error belongs to.
func problemOf(err error) string {
	for _, sentinel := range []error{ErrText, ErrLength, ErrSpan, ErrMask, ErrIdentity, ErrPicture} {
		if errors.Is(err, sentinel) {
			return sentinel.Error()
		}
	}
	return checkFile
}
