package dialect

import (
	"context"
	"strings"
)

// Sleep says whether a vLLM has given its GPU memory back. To load weights or to sample would then crash its engine.
type Sleep int

// These are the values of [Sleep]. A server that is only paused is Awake.
const (
	Awake Sleep = iota
	// PausedOrAsleep is the state of a server that lacks the metric which tells a pause from sleep, as with
	// --disable-log-stats.
	PausedOrAsleep
	Asleep
)

// VLLMSleep asks a vLLM whether it sleeps. /is_sleeping is also true in a plain pause (v1/engine/core.py of
// vLLM 0.32.0). A server without that route cannot be put to sleep over HTTP.
func VLLMSleep(ctx context.Context, c *Conn) Sleep {
	var got struct {
		Sleeping bool `json:"is_sleeping"`
	}
	if c.Call(ctx, "/is_sleeping", nil, &got) != nil || !got.Sleeping {
		return Awake
	}
	var text []byte
	_ = c.Call(ctx, "/metrics", nil, &text) // without metrics the state stays PausedOrAsleep
	state := PausedOrAsleep
	for line := range strings.Lines(string(text)) {
		if !strings.HasPrefix(line, "vllm:engine_sleep_state{") || !strings.Contains(line, `sleep_state="awake"`) {
			continue
		}
		if gauge(line) == 0 {
			return Asleep
		}
		state = Awake
	}
	return state
}
