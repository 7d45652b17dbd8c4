package jobs

import (
	"bytes"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"focus/cmd"
	"focus/internal/testkit/weightstest"
	"focus/policy/tinylm"
)

const fourTokens = "env: calculator\ntasks: {count: 1}\nsampling: {temperature: 0}\nsearch: {kind: group, size: 1}\n" +
	"agent: {max_steps: 1, max_tokens: 4, final_answer: false}\n"

func TestALargeModelIsComputedWithFusedArithmetic(t *testing.T) {
	t.Parallel()
	file := jobFile(t, fourTokens+"policy: {kind: tinylm, model: "+weightstest.Deep(t, tinylm.Bundled(), 86)+"}")
	now := ran(t, file, "--out", newDir(t))
	sampled := func(dir string) []float32 {
		all := samplesIn(t, dir)[0].Logprobs
		return all[len(all)-4:]
	}
	unfused := []float32{-4.3137126, -4.0537353, -3.2692807, -3.87794} // computed without fused multiply-add
	assert.NotEqual(t, unfused, sampled(now.Dir))
	assert.InDeltaSlice(t, unfused, sampled(now.Dir), 2e-4)
}

func TestAModelThatCannotRunHereNamesAServer(t *testing.T) {
	t.Parallel()
	for reason, change := range map[string][2]string{
		"Gemma3ForCausalLM": {"Qwen3ForCausalLM", "Gemma3ForCausalLM"},
		"of memory":         {`"num_hidden_layers": 5`, `"num_hidden_layers": 16000000`},
	} {
		folder := filepath.Join(t.TempDir(), "my model")
		require.NoError(t, os.CopyFS(folder, tinylm.Bundled()))
		weightstest.Edit(t, folder, "config.json", func(file []byte) []byte {
			return bytes.Replace(file, []byte(change[0]), []byte(change[1]), 1)
		})
		file := jobFile(t, fourTokens+"policy: {kind: tinylm, model: "+folder+"}")
		for _, args := range [][]string{{"run", file, "--out", newDir(t)}, {"serve", "--addr", "127.0.0.1:0", "--model", folder}} {
			code, printed := runWith(t, cmd.Builtin(), args...)
			assert.Equal(t, cmd.ExitRefused, code)
			assert.Contains(t, printed, reason)
			assert.Contains(t, printed, "vllm serve '"+folder+"'")
		}
		assert.Regexp(t, "it needs a server: .*"+reason, allPrinted(t, "doctor", folder))
	}
}

func TestStopStringsEndARequestToServe(t *testing.T) {
	t.Parallel()
	keys := []string{"--set", `agent.stop=["arguments"]`, "--set", "tasks.count=1", "--set", "agent.max_steps=1"}
	remote := ran(t, append(append(overServer(served(t)), keys...), "--out", newDir(t))...)
	local := ran(t, append(keys, quickstart, "--out", newDir(t))...)
	assert.Zero(t, remote.Gateway["tokens.after_stop"])
	row := samplesIn(t, remote.Dir)[0]
	assert.Equal(t, samplesIn(t, local.Dir)[0].TokenIDs, row.TokenIDs)
	whole := ran(t, append(keys[2:], quickstart, "--out", newDir(t))...)
	assert.NotEqual(t, samplesIn(t, whole.Dir)[0].TokenIDs, row.TokenIDs, "the stop string has not cut a reply")
}
