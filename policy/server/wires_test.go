package server

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"slices"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"

	"focus/policy/scripted"
	"focus/rollout"
)

// sampled is a reply before a server has written it in its own form.
type sampled struct {
	ids      []rollout.TokenID
	logprobs []float32
	finish   string
	prompt   int
	spans    []answer
}

// wire is how a real server writes, as it was seen on that server.
type wire struct {
	path, owner, full string
	aborts, spans     bool
	write             func(sampled) answer
}

func wires() map[string]wire {
	usage := func(s sampled) answer { return answer{"prompt_tokens": s.prompt, "completion_tokens": len(s.ids)} }
	each := func(s sampled, entry func(rollout.TokenID, float32) any) (list []any) {
		for i, id := range s.ids {
			list = append(list, entry(id, s.logprobs[i]))
		}
		return list
	}
	return map[string]wire{
		"vllm": {"/v1/completions", "vllm", `{"error":{"message":"x","param":"input_tokens"}}`, true, false, func(s sampled) answer {
			return answer{"usage": usage(s), "choices": []answer{{"finish_reason": s.finish, "token_ids": s.ids, "logprobs": answer{"token_logprobs": s.logprobs}}}}
		}},
		"vllm-generate": {"/inference/v1/generate", "vllm", `{"error":{"message":"The decoder prompt (length 9) is longer than the maximum model length","param":null}}`, true, true, func(s sampled) answer {
			content := each(s, func(id rollout.TokenID, lp float32) any { return answer{"token_id": id, "logprob": lp} })
			return answer{"usage": usage(s), "choices": []answer{{"finish_reason": s.finish, "token_ids": s.ids, "weight_versions": s.spans, "logprobs": answer{"content": content}}}}
		}},
		"sglang": {"/generate", "sglang", `{"error":{"message":"Input length (2045 tokens) exceeds the maximum allowed length (2042 tokens)"}}`, true, true, func(s sampled) answer {
			meta := usage(s)
			meta["finish_reason"], meta["weight_versions"] = answer{"type": s.finish}, s.spans
			meta["output_token_logprobs"] = each(s, func(id rollout.TokenID, lp float32) any { return []any{lp, id, nil} })
			return answer{"output_ids": s.ids, "meta_info": meta}
		}},
		"llama": {"/completion", "llamacpp", `{"error":{"message":"request (9 tokens) exceeds the available context size (8 tokens)"}}`, false, false, func(s sampled) answer {
			return answer{
				"tokens": s.ids, "tokens_evaluated": s.prompt, "tokens_predicted": len(s.ids), "stop_type": map[string]string{"stop": "eos", "length": "limit"}[s.finish],
				"completion_probabilities": each(s, func(id rollout.TokenID, lp float32) any { return answer{"id": id, "logprob": lp} }),
			}
		}},
	}
}

// readAny reads a request of any dialect.
func readAny(r *http.Request) (*asked, error) {
	var in struct {
		asked
		TokenIDs []rollout.TokenID `json:"token_ids"`
		InputIDs []rollout.TokenID `json:"input_ids"`
		Predict  int               `json:"n_predict"`
		Params   struct {
			asked
			New int `json:"max_new_tokens"`
		} `json:"sampling_params"`
	}
	err := json.NewDecoder(r.Body).Decode(&in)
	return &asked{
		Prompt: slices.Concat(in.Prompt, in.TokenIDs, in.InputIDs), StopTokenIDs: append(in.StopTokenIDs, in.Params.StopTokenIDs...),
		MaxTokens: in.MaxTokens + in.Predict + in.Params.MaxTokens + in.Params.New, ReturnIDs: true,
	}, err
}

// serve returns a policy for a server with the model of byPosition. After the probe, change is
// applied to each reply; a finish of "full" refuses the prompt.
func (w wire) serve(t *testing.T, change func(*sampled)) *Policy {
	var ready atomic.Bool
	mux := http.NewServeMux()
	mux.HandleFunc("/v1/models", func(out http.ResponseWriter, _ *http.Request) {
		writeJSON(out, answer{"data": []answer{{"id": "tiny", "owned_by": w.owner, "max_model_len": 700}}})
	})
	mux.HandleFunc(w.path, func(out http.ResponseWriter, r *http.Request) {
		a, err := readAny(r)
		if err != nil {
			http.Error(out, err.Error(), http.StatusBadRequest)
			return
		}
		choice := byPosition(a).choice()
		s := sampled{ids: choice["token_ids"].([]rollout.TokenID), finish: choice["finish_reason"].(string), prompt: len(a.Prompt)}
		for _, id := range s.ids {
			s.logprobs = append(s.logprobs, scripted.Logprob(id))
		}
		if ready.Load() {
			change(&s)
		}
		if s.finish == "full" {
			http.Error(out, w.full, http.StatusBadRequest)
			return
		}
		if s.spans == nil {
			s.spans = []answer{{"version": "default", "start": 0, "end": len(s.ids)}}
		}
		body := w.write(s)
		body["prompt_token_ids"] = a.Prompt
		writeJSON(out, body)
	})
	s := httptest.NewServer(mux)
	t.Cleanup(s.Close)
	cfg := config(s.URL)
	cfg.Retries = 0
	p := newPolicy(t, cfg)
	require.NoError(t, p.Probe(t.Context()))
	ready.Store(true)
	return p
}
