package policy

import "focus/rollout"

// These are the values of [Server].State.
const (
	ServerUp      = "up"
	ServerJoining = "joining"
	ServerDown    = "down"
	// ServerStale is the state of a server that lacks the newest weights.
	ServerStale = "stale"
	ServerLeft  = "left"
)

// Server is the state of one server of a policy, with its counts since the policy was opened.
type Server struct {
	URL string `json:"url"`
	// State is [ServerUp] or another of the Server constants. Reason explains any state but ServerUp.
	State   string                `json:"state"`
	Reason  string                `json:"reason,omitempty"`
	Version rollout.PolicyVersion `json:"version,omitempty"`
	// Requests counts the attempts that were sent to the server, and Failed the attempts without a usable reply.
	Requests int64 `json:"requests"`
	Failed   int64 `json:"failed"`
	// Ejections counts how often the server went down.
	Ejections int64 `json:"ejections"`
	// CachedTokens is the part of PromptTokens that the server reported as cached.
	PromptTokens    int64 `json:"prompt_tokens"`
	CachedTokens    int64 `json:"cached_tokens"`
	GeneratedTokens int64 `json:"generated_tokens"`
	// RecomputedTokens is the part of PromptTokens that had been computed before, and was computed again. It is 0
	// if the server reports no hits of its cache.
	RecomputedTokens int64 `json:"recomputed_tokens"`
	// Ranks is the number of the server's data-parallel ranks, or 0 if it has only one. Each rank is scheduled like a
	// server of its own. With ranks, KVCache is the value of the fullest rank, and the other numbers are sums.
	Ranks int `json:"ranks,omitempty"`
	// CacheSize is the size of the server's KV cache in tokens; 0 is unknown. CacheFull says that conversations wait
	// because they fit into no cache.
	CacheSize int  `json:"cache_size"`
	CacheFull bool `json:"cache_full"`
	// Open is the number of requests that the server has now, and Limit is the number that it may have.
	Open  int `json:"open"`
	Limit int `json:"limit"`
	// Waiting and KVCache (from 0 to 1) are from the server's last report of its load.
	Waiting int     `json:"waiting"`
	KVCache float64 `json:"kv_cache"`
	// LoadUnknown says that the server reports no load, so Waiting and KVCache are 0 even when it is full.
	LoadUnknown bool `json:"load_unknown,omitempty"`
	// Paused says that the last request found the server paused. Such a request does not count as failed.
	Paused bool `json:"paused,omitempty"`
}
