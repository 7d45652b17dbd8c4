package truth

import (
	"cmp"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"io"
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/apache/arrow/go/v17/arrow/array"
	"github.com/apache/arrow/go/v17/arrow/ipc"
	"github.com/stretchr/testify/require"
)

// row has the columns that the test reads. It does not use the reader of focus.
type row struct {
	Rollout     string    `json:"rollout_id"`
	Group       string    `json:"group_id"`
	Row         int       `json:"row"`
	IDs         []int32   `json:"token_ids"`
	Logprobs    []float32 `json:"logprobs"`
	LossMask    []int     `json:"loss_mask"`
	SpanStart   []int     `json:"span_start"`
	SpanKind    []string  `json:"span_kind"`
	SpanTag     []string  `json:"span_tag"`
	SpanVersion []string  `json:"span_version"`
	Reward      *float64  `json:"reward"`
	Stop        string    `json:"stop_reason"`
	Info        string    `json:"info"`
	Given       int       `json:"given_turns"`
}

func readRows(t *testing.T, stream io.Reader) (rows []row) {
	reader, err := ipc.NewReader(stream)
	require.NoError(t, err)
	defer reader.Release()
	for reader.Next() {
		columns := array.RecordToStructArray(reader.Record())
		text, err := columns.MarshalJSON()
		columns.Release()
		require.NoError(t, err)
		var more []row
		require.NoError(t, json.Unmarshal(text, &more))
		rows = append(rows, more...)
	}
	require.NoError(t, reader.Err())
	return rows
}

// span returns the first position of a span and the one after its last.
func (r row) span(i int) (from, to int) {
	if i+1 < len(r.SpanStart) {
		return r.SpanStart[i], r.SpanStart[i+1]
	}
	return r.SpanStart[i], len(r.IDs)
}

var taskName = regexp.MustCompile(`Task \w+`)

// tasksOf returns the task of each group.
func tasksOf(rows []row) (tasks []string) {
	seen := map[string]bool{}
	for _, r := range rows {
		if !seen[r.Group] {
			seen[r.Group] = true
			tasks = append(tasks, taskName.FindString(textOf(r.IDs)))
		}
	}
	return tasks
}

// checkVersions compares the version of each sampled token with the weights that sampled it. allowed has
// the folder of each version that the rows may have.
func checkVersions(t *testing.T, rows []row, l *sampleLog, allowed map[string]string) {
	for _, r := range rows {
		var context uint64
		for i, version := range r.SpanVersion {
			for at, to := r.span(i); at < to; at++ {
				context = extend(context, r.IDs[at])
				if r.SpanKind[i] != "generated" {
					continue
				}
				require.Contains(t, allowed, version, "wrong version: token %d of rollout %s is too old, or has a name that the trainer did not give", at, r.Rollout)
				sampledBy := l.of(sample{context, math.Float32bits(r.Logprobs[at])})
				require.Contains(t, sampledBy, allowed[version], "wrong version: token %d of rollout %s is said to be of version %s", at, r.Rollout, version)
			}
		}
	}
}

var answer = regexp.MustCompile(`\[(\d+):\w+\]`)

// checkRewards compares the reward of each rollout with the hash of the history that its rows show. It
// returns the number of rollouts that it compared, and the info of those that failed.
func (s setting) checkRewards(t *testing.T, rows []row) (compared int, failed []string) {
	rollouts := map[string][]row{}
	for _, r := range rows {
		rollouts[r.Rollout] = append(rollouts[r.Rollout], r)
	}
	for id, rows := range rollouts {
		slices.SortFunc(rows, func(a, b row) int { return cmp.Compare(a.Row, b.Row) })
		last := rows[len(rows)-1]
		var info struct{ Failure any }
		require.NoError(t, json.Unmarshal([]byte(last.Info), &info))
		if info.Failure != nil {
			failed = append(failed, last.Info)
		}
		if last.Reward == nil {
			continue
		}
		history, want := trueReward(t, s.givenOf(rows[0]), rows)
		require.InDelta(t, want, *last.Reward, 1e-9, "wrong reward: rollout %s, which ended as %s, shows the history %q", id, last.Stop, history)
		compared++
	}
	return compared, failed
}

// trueReward plays the game of testdata/env.py on paper.
func trueReward(t *testing.T, given []string, rows []row) (history string, reward float64) {
	replies := slices.Clone(given)
	answers := map[int]string{}
	for i := range replies {
		answers[i+1] = givenAnswer(i + 1)
	}
	for _, r := range rows {
		for _, found := range answer.FindAllStringSubmatch(textOf(r.IDs), -1) {
			step, err := strconv.Atoi(found[1])
			require.NoError(t, err)
			answers[step] = cmp.Or(answers[step], found[0])
			require.Equal(t, answers[step], found[0], "wrong reward: the rows of rollout %s show two histories", r.Rollout)
		}
		for i, kind := range r.SpanKind {
			if kind != "generated" || r.SpanTag[i] != "task" {
				continue
			}
			if r.SpanKind[i-1] != "generated" { // else the weights changed within the reply
				replies = append(replies, "")
			}
			from, to := r.span(i)
			replies[len(replies)-1] += textOf(r.IDs[from:to])
		}
	}
	for i, reply := range replies {
		history += fmt.Sprint(answers[i], reply, " ")
		reward += float64(sha256.Sum256([]byte(history))[0]) / 256
	}
	if strings.Contains(textOf(rows[0].IDs), inShell) {
		return history, shellReward(history)
	}
	return history, reward
}
