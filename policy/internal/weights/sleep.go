package weights

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/tidwall/gjson"

	"focus/policy/internal/dialect"
)

// findVLLMState records whether a vLLM is paused, and whether it may have given its GPU memory back.
func (r *replica) findVLLMState(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, answerLimit)
	defer cancel()
	state, _ := r.get(ctx, "/is_paused")
	sleep := dialect.VLLMSleep(ctx, r.conn)
	r.maySleep = sleep != dialect.Awake
	r.wasPaused = state.Get("is_paused").Bool() || r.maySleep
	if sleep == dialect.PausedOrAsleep {
		// Without --enable-sleep-mode the server has freed no memory, so a LoRA adapter can still repair a failed
		// update.
		info, _ := r.get(ctx, "/server_info?config_format=json")
		r.maySleep = info.Get("vllm_config.model_config.enable_sleep_mode").Type != gjson.False
	}
}

var errAdapterInSleep = errors.New("it sleeps or is paused, and an adapter cannot bring back the weights that a sleep may have dropped: wake it with POST /wake_up first")

// canWakeSGLang reports whether an SGLang can free its memory, and may be woken without knowing whether it has. No
// route tells whether it sleeps. SGLang 1.0.1 wakes only what sleeps (resume_memory_occupation in
// scheduler_components/weight_updater.py); of earlier releases that is not known.
func canWakeSGLang(started gjson.Result) bool {
	v := make([]int, 3)
	_, _ = fmt.Sscanf(started.Get("version").Str, "%d.%d.%d", &v[0], &v[1], &v[2]) // a missing part of the version counts as 0
	return started.Get("enable_memory_saver").Bool() && slices.Compare(v, []int{1, 0, 1}) >= 0
}

// wakeWeights makes a sleeping server take back the GPU memory for its weights. The memory for the KV cache stays free,
// because the load needs it.
func (r *replica) wakeWeights(ctx context.Context) error {
	if !r.maySleep {
		return nil
	}
	if r.sglang() {
		return wakeError(r.post(ctx, "/resume_memory_occupation", object{"tags": []string{"weights"}}))
	}
	if err := r.post(ctx, "/wake_up?tags=weights", object{}); err != nil {
		return wakeError(err)
	}
	return r.pause(ctx) // pause again, because vLLM resumes by itself once nothing sleeps
}

// wakeAndResume wakes a server that has the new weights, if it may sleep, and lets it take requests again.
func (r *replica) wakeAndResume(ctx context.Context) error {
	if !r.maySleep {
		return r.resume(ctx)
	}
	route := "/wake_up"
	if r.sglang() {
		route = "/resume_memory_occupation"
	}
	if err := r.post(ctx, route, object{}); err != nil {
		return wakeError(err)
	}
	return r.resume(ctx)
}

func wakeError(err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("wake it from its sleep: %w; free the trainer's GPU memory, and run the update again", err)
}
