package replies

import (
	"encoding/json"
	"flag"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"focus/policy"
	"focus/rollout"
)

var update = flag.Bool("update", false, "write the golden log of this format version")

// goldenDir has a log in the current format. A new format gets its own folder, and this one
// stays.
const goldenDir = "testdata/format1"

func TestGoldenLog(t *testing.T) {
	dir := t.TempDir()
	if *update {
		dir = goldenDir
		require.NoError(t, os.RemoveAll(dir))
	}
	task, prompt, sp := taskHash("a"), rollout.NewTokens(1, 2, 3), rollout.SamplingParams{Temperature: 1, TopP: 1, MaxTokens: 8, Seed: 7}
	state := rollout.State{Branch: "0.1"}
	reply, value := long(5), 0.5
	refused := &Full{Kind: string(policy.KindRefused), Server: "s", Error: policy.ErrContextFull.Error()}
	full, err := json.Marshal(refused)
	require.NoError(t, err)
	l := open(t, dir)
	l.add(kindReply, name{task, replyKey(prompt, sp)}, appendReply(nil, reply))
	l.add(kindFull, name{task, replyKey(prompt.Append(4), sp)}, full)
	l.add(kindScores, name{task, scoresKey("a-0-1", prompt, []rollout.TokenID{4, 5})}, appendFloats(nil, []float32{-1, -2}))
	l.add(kindValue, name{task, valueKey("m", state, prompt)}, encodeValue(&value))
	first := Arrival{Ticket: 3, WallTime: 1500 * time.Millisecond, Result: 1 << 63}
	l.Arrived("a", 0, first)
	l.Arrived("a", History(0).And(first), Arrival{Ticket: 1})
	l.send(name{task, replyKey(prompt.Append(5), sp)})
	require.NoError(t, l.Close())
	want, err := os.ReadFile(filepath.Join(goldenDir, "000000.log"))
	require.NoError(t, err)
	got, err := os.ReadFile(filepath.Join(dir, "000000.log"))
	require.NoError(t, err)
	require.Equal(t, want, got)

	// A log that was written long ago answers the requests of today.
	l = open(t, t.TempDir(), goldenDir)
	require.Empty(t, l.Lost())
	require.Empty(t, l.Differences())
	k, payload, ok := l.get(name{task, replyKey(prompt, sp)}, kindReply)
	require.True(t, ok)
	c, answer, ok := decodeAnswer(k, payload)
	require.True(t, ok)
	require.Nil(t, answer)
	require.Equal(t, reply, c)
	k, payload, ok = l.get(name{task, replyKey(prompt.Append(4), sp)}, kindFull)
	require.True(t, ok)
	_, answer, ok = decodeAnswer(k, payload)
	require.True(t, ok)
	require.Equal(t, refused, answer)
	_, payload, ok = l.get(name{task, valueKey("m", state, prompt)}, kindValue)
	require.True(t, ok)
	require.Equal(t, &value, decodeValue(payload))
	got0, ok := l.Next("a", 0)
	require.True(t, ok)
	require.Equal(t, first, got0)
	got1, ok := l.Next("a", History(0).And(first))
	require.True(t, ok)
	require.Equal(t, Arrival{Ticket: 1}, got1)
	_, ok = l.Next("a", History(0).And(Arrival{Ticket: 3}))
	require.False(t, ok, "another result")
	require.Zero(t, l.Counts().Resent)
	l.add(kindReply, name{task, replyKey(prompt.Append(5), sp)}, appendReply(nil, reply))
	require.EqualValues(t, 1, l.Counts().Resent)
}
