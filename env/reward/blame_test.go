package reward_test

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"focus/env/internal/blametest"
	"focus/env/reward"
	"focus/internal/fault/blame"
	"focus/internal/testkit/slowtest"
)

func TestWhoCausedItInAService(t *testing.T) {
	slowtest.Mark(t)
	t.Parallel()
	blametest.Reward(t, blametest.Kind[reward.Reward]{New: func(t *testing.T, limit time.Duration) (reward.Reward, func()) {
		var worker blametest.Worker
		s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			var asked struct{ Samples []struct{ Reply string } }
			assert.NoError(t, json.NewDecoder(r.Body).Decode(&asked))
			scores := slices.Repeat([]any{1}, len(asked.Samples))
			for i, s := range asked.Samples {
				if err := worker.Do(r.Context(), s.Reply); err != nil {
					scores[i] = map[string]string{"error": err.Error()}
				}
			}
			_ = json.NewEncoder(w).Encode(map[string]any{"scores": scores})
		}))
		t.Cleanup(s.Close)
		r, err := reward.HTTP(t.Context(), reward.HTTPConfig{URL: s.URL, Timeout: limit})
		require.NoError(t, err)
		return r, s.Close
	}})
}

// script returns a reward with this shell script, and the path of the script.
func script(t *testing.T, limit time.Duration, code string) (reward.Reward, string) {
	path := filepath.Join(t.TempDir(), "score.sh")
	require.NoError(t, os.WriteFile(path, []byte(code), 0o644))
	r, err := reward.Command(reward.CommandConfig{Command: []string{"sh", path}, Timeout: limit, Workers: 1})
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, r.Close()) })
	return r, path
}

func TestWhoCausedItInAProgram(t *testing.T) {
	slowtest.Mark(t)
	t.Parallel()
	blametest.Reward(t, blametest.Kind[reward.Reward]{New: func(t *testing.T, limit time.Duration) (reward.Reward, func()) {
		r, _ := script(t, limit, `IFS=,
while read -r line; do
	scores=
	for field in $line; do
		case $field in
		'"reply":"ok"') scores=$scores,1 ;;
		'"reply":"mistake"') scores=$scores',{"error":"no such city"}' ;;
		'"reply":"outage"') scores=$scores',{"error":"[Errno 111] Connection refused"}' ;;
		'"reply":"import"') echo "ModuleNotFoundError: No module named 'absent_package'" >&2; exit 1 ;;
		'"reply":"hang"') sleep 60 ;;
		'"reply":"queue"') sleep 0.05; scores=$scores,1 ;;
		esac
	done
	echo "{\"scores\":[${scores#,}]}"
done`)
		return r, nil
	}})
}

func TestAnEditedProgramGivesNoScore(t *testing.T) {
	const code = `read -r line; echo '{"scores":[%d]}'`
	r, path := script(t, time.Minute, fmt.Sprintf(code, 1))
	require.Equal(t, new(1.0), r.Score(t.Context(), []reward.Sample{{}})[0].Value)
	require.NoError(t, os.WriteFile(path, fmt.Appendf(nil, code, 100), 0o644))
	f := r.Score(t.Context(), []reward.Sample{{}})[0].Failure
	require.NotNil(t, f)
	require.Equal(t, blame.Job, blame.Of(f))
	require.ErrorContains(t, f, path+" was changed")
}

func TestARewardThatDiesOfAnOutageDoesNotBlameThePolicy(t *testing.T) {
	const refused = "ConnectionRefusedError: [Errno 111] Connection refused"
	program, _ := script(t, time.Hour, `read -r line; echo "`+refused+`" >&2; exit 1`)
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		_ = json.NewEncoder(w).Encode(map[string]any{"scores": []any{map[string]string{"error": refused}}})
	}))
	defer s.Close()
	service, err := reward.HTTP(t.Context(), reward.HTTPConfig{URL: s.URL})
	require.NoError(t, err)
	for name, r := range map[string]reward.Reward{"a program": program, "a service": service} {
		score := r.Score(t.Context(), []reward.Sample{{}})[0]
		require.Nil(t, score.Value, name)
		assert.Equal(t, blame.Outage, blame.Of(score.Failure), name)
	}
}
