package dataset

import (
	"fmt"
	"io"
	"slices"
	"strings"

	"focus/rollout"
)

// maxProblems is the most problems that a report lists.
const maxProblems = 1000

// Report is the result of [Verify].
type Report struct {
	RunID  rollout.RunID `json:"run_id"`
	Format int           `json:"format"`
	State  State         `json:"state"`
	// Finished says that the run was closed, complete or stopped early.
	Finished bool `json:"finished"`
	Shards   int  `json:"shards"`
	// Deleted is that of the [Manifest].
	Deleted int   `json:"deleted_shards,omitempty"`
	Bytes   int64 `json:"bytes"`
	// Samples and Nodes are numbers of rows. Kinds counts the rows of samples by
	// kind.
	Samples int          `json:"samples"`
	Nodes   int          `json:"nodes"`
	Kinds   map[Kind]int `json:"kinds"`
	Groups  int          `json:"groups"`
	// NoSpread counts the groups whose scored rollouts all have the same return.
	// A trainer learns nothing from them.
	NoSpread int `json:"groups_without_spread"`
	Trees    int `json:"trees"`
	// Rollouts counts all rollouts. Failed counts those that failed or were
	// cancelled, and Unscored the others without a reward.
	Rollouts int `json:"rollouts"`
	Failed   int `json:"failed"`
	Unscored int `json:"unscored"`
	// Inexact counts the rows whose ids are not those of the model, as with a chat API.
	Inexact int `json:"inexact,omitempty"`
	// Tokens counts the tokens of samples. SampledTokens counts a shared turn
	// once for each row. LossTokens counts those with loss.
	Tokens        int64 `json:"tokens"`
	SampledTokens int64 `json:"sampled_tokens"`
	LossTokens    int64 `json:"loss_tokens"`
	// Pictures counts the different pictures that the rows name, and PictureBytes is the size of their files.
	Pictures     int   `json:"pictures,omitempty"`
	PictureBytes int64 `json:"picture_bytes,omitempty"`
	// IDsSHA256 is the SHA-256 of the token_ids of all samples in the order of
	// the files, as little-endian int32. Another reader can compute it to check
	// that it reads the same tokens.
	IDsSHA256 string `json:"ids_sha256"`
	// Digest is a SHA-256 of all rows. It does not depend on their order, on
	// times, attempts or servers. It is empty if a file could not be read.
	Digest   string    `json:"digest"`
	Problems []Problem `json:"problems"`
	// More counts the problems that are not listed.
	More int `json:"more_problems,omitempty"`
}

// Problem is one problem of a run.
type Problem struct {
	// File is relative to the directory of the run.
	File string `json:"file"`
	// Row is the row in the file, from 0, or −1 if the problem is not about one
	// row.
	Row int `json:"row"`
	// Check is the name of the check that failed.
	Check  string `json:"check"`
	Detail string `json:"detail"`
}

func (p Problem) String() string {
	where := p.File
	if p.Row >= 0 {
		where += fmt.Sprintf(" row %d", p.Row)
	}
	if p.Check == checkFile {
		return where + ": " + p.Detail // the name of this check would only repeat that it is a file
	}
	return fmt.Sprintf("%s: %s: %s", where, p.Check, p.Detail)
}

// OK reports whether there are no problems.
func (r Report) OK() bool { return len(r.Problems) == 0 }

func (r *Report) add(p Problem) {
	if len(r.Problems) >= maxProblems {
		r.More++
		return
	}
	r.Problems = append(r.Problems, p)
}

// WriteText prints the report for a person.
func (r Report) WriteText(w io.Writer) error {
	var b strings.Builder
	for _, p := range r.Problems {
		fmt.Fprintf(&b, "%s\n", p)
	}
	if r.More > 0 {
		fmt.Fprintf(&b, "and %d more problems\n", r.More)
	}
	fmt.Fprintf(&b, "run       %s, %s, format %d, %d files, %d bytes\n", r.RunID, r.State.words(), r.Format, r.Shards, r.Bytes)
	if r.Deleted > 0 {
		fmt.Fprintf(&b, "deleted   %d older files, by hand or to stay below output.max_mib\n", r.Deleted)
	}
	fmt.Fprintf(&b, "rollouts  %d in %d trees of %d groups; %d failed, %d unscored\n", r.Rollouts, r.Trees, r.Groups, r.Failed, r.Unscored)
	var kinds []string
	for k, n := range r.Kinds {
		kinds = append(kinds, fmt.Sprintf("%s %d", k, n))
	}
	slices.Sort(kinds)
	fmt.Fprintf(&b, "sequences %d (%s); %d nodes\n", r.Samples, strings.Join(kinds, ", "), r.Nodes)
	fmt.Fprintf(&b, "tokens    %d, sampled %d, with loss %d\n", r.Tokens, r.SampledTokens, r.LossTokens)
	if r.Pictures > 0 {
		fmt.Fprintf(&b, "images    %d files, %d bytes\n", r.Pictures, r.PictureBytes)
	}
	fmt.Fprintf(&b, "ids       %s\ndigest    %s\n", r.IDsSHA256, r.Digest)
	verdict := "verified: every training sequence is whole, exact, and trains at most once"
	if r.Inexact > 0 {
		verdict = fmt.Sprintf("verified: every training sequence is whole; %d of %d are not exact, and do not train", r.Inexact, r.Samples)
	}
	if !r.OK() {
		verdict = fmt.Sprintf("NOT verified, problems: %d", len(r.Problems)+r.More)
	}
	fmt.Fprintln(&b, verdict)
	_, err := io.WriteString(w, b.String())
	return err
}
