package server

import (
	"errors"
	"fmt"

	"focus/policy/internal/dialect"
	"focus/policy/internal/pool"
	update "focus/policy/internal/weights"
	"focus/rollout"
)

// probeResult is what a probe has found out about one server.
type probeResult struct {
	Capabilities
	id    dialect.Identity
	label update.Label
	// hidesRanks says that the server reports data-parallel ranks, but refuses a request that names one.
	hidesRanks bool
	// masks says that the server is a vLLM that returns sampling masks.
	masks bool
	// omitsSeeds says that the requests of rollouts go without their seeds.
	omitsSeeds bool
	// fixedText has the ids of the text that Loaded.Logprobs belong to. started is the time at which the server's
	// process began, if the server tells it.
	fixedText rollout.Tokens
	started   string
}

// These are the numbers of open requests that a rank may have at first. The limit depends on whether its server
// reports its load, and whether it also tells the size of its cache.
const (
	limitWithLoad      = 32
	limitWithCacheSize = 256
	limitWithoutLoad   = 512
)

// hosted reports whether the server is known to pass its requests on to a hosted service.
func (s *probeResult) hosted() bool { return s.id.Dialect != nil && s.id.Dialect.Hosted }

// takesParts reports whether a long reply may be sampled in parts on this server.
func (s *probeResult) takesParts() bool { return s.id.Cache > 0 && s.id.Dialect.Continues }

// limit returns how many open requests each rank of the server may have at first.
func (s *probeResult) limit() int {
	switch {
	case !s.Load:
		return limitWithoutLoad
	case s.takesParts():
		return limitWithCacheSize
	}
	return limitWithLoad
}

// ranks returns the number of data-parallel ranks among which requests choose.
func (s *probeResult) ranks() int { return max(1, s.id.Ranks) }

// loadOfEach returns one load for each rank. If requests cannot choose a rank, the one load is the sum of all that the
// server has reported.
func (s *probeResult) loadOfEach(reported []pool.Load) []pool.Load {
	loads := make([]pool.Load, s.ranks())
	copy(loads, reported)
	if len(loads) == 1 {
		loads[0] = dialect.Sum(reported)
	}
	for i := range loads {
		loads[i].Offloads = loads[i].Offloads || s.id.Offloads
	}
	return loads
}

// origin returns the folder of the server's weights and the start time of its process. It is empty for a router, which
// can name another worker's folder each time.
func (s *probeResult) origin() dialect.Loaded {
	if s.Router {
		return dialect.Loaded{}
	}
	return dialect.Loaded{Root: s.id.Root, ModelPath: s.id.ModelPath, Started: s.started}
}

// checkRequest refuses sampling parameters that the server would change or fail on.
func (s *probeResult) checkRequest(req *dialect.Request) error {
	if accepts := s.id.Dialect.Accepts; accepts != nil {
		if err := accepts(req.Sampling); err != nil {
			return err
		}
	}
	if req.Score {
		return nil // the dialect gives such a request the top-k that it needs
	}
	return s.checkTopK(req.Sampling)
}

// checkTopK refuses sampling parameters that the server would answer with status 500, which looks like an outage.
func (s *probeResult) checkTopK(sp rollout.SamplingParams) error {
	if s.masks && sp.Temperature > 0 && sp.TopK == 0 {
		return errors.New("vLLM was started with --return-sampling-mask, so it needs top-k in every request: set sampling.top_k, or remove that flag")
	}
	return nil
}

// checkGivesArrays returns an error if the server cannot give the arrays that the sampling parameters ask for, as far
// as that is known without a request.
func (s *probeResult) checkGivesArrays(sp rollout.SamplingParams) error {
	for _, name := range sp.Arrays {
		switch mask := name == rollout.ArraySamplingMask; {
		case mask && s.Engine == "vLLM" && !s.masks:
			return fmt.Errorf("it returns no sampling mask: start vLLM with %s", dialect.MaskFlags)
		case mask && s.masks && !s.id.Dialect.Gives(name):
			return errors.New("vLLM returns a sampling mask only on its other route: remove policy.dialect")
		case !s.id.Dialect.Gives(name):
			return fmt.Errorf("focus cannot get %s from %s: vLLM and SGLang give sampling_mask and routed_experts", name, s.Engine)
		case name == rollout.ArrayRoutedExperts && s.Engine == "SGLang" && s.Offloads:
			// SGLang stores the experts under a token's slot in the GPU's cache, and a token that comes back from
			// the CPU gets another slot (SGLang 1.0.1, get_topk in srt/state_capturer/base.py).
			return errors.New("SGLang returns wrong routed experts for tokens that it has offloaded: start it without --enable-hierarchical-cache or other offload")
		case mask && sp.TopK == 0:
			return fmt.Errorf("%s returns a sampling mask only with top-k: set sampling.top_k, for example to 1024", s.Engine)
		}
	}
	return nil
}

// withoutUnsupportedStops returns the request without its stop strings if the server has no tokenizer, because they crash
// the scheduler of SGLang 0.5.12. A request still has stop strings if such a server has joined while it waited.
func (s *probeResult) withoutUnsupportedStops(req *dialect.Request) *dialect.Request {
	if !s.id.NoTokenizer {
		return req
	}
	plain := *req
	plain.Sampling.StopStrings = nil
	return &plain
}
