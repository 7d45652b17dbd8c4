package weights

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"
)

// The steps of an update, for SGLang and for vLLM. focus serve has the routes of vLLM.

func (r *replica) sglang() bool    { return r.owner == "sglang" }
func (r *replica) needsHead() bool { return !r.sglang() && r.owner != "focus" }

// identify refuses a server that cannot take the checkpoint.
func (r *replica) identify(ctx context.Context) error {
	models, err := r.get(ctx, "/v1/models")
	if err != nil {
		return err
	}
	r.owner, r.model = models.Get("data.0.owned_by").Str, models.Get("data.0.id").Str
	if r.owner == "llamacpp" {
		return errors.New("llama-server cannot load new weights: start it again with the new file, and set policy.version")
	}
	if r.update.Checkpoint.Adapter {
		if !r.needsHead() {
			return errors.New("only vLLM replaces a LoRA adapter under running requests: merge the adapter into the model")
		}
		if r.update.Adapter == "" || r.update.Adapter == r.model {
			return errors.New("the checkpoint is a LoRA adapter: give it a name in policy.model")
		}
		r.model = r.update.Adapter
	}
	if r.oldVersion, err = r.version(ctx); errors.Is(err, errNoRoute) {
		return fmt.Errorf("%w; start vLLM with VLLM_SERVER_DEV_MODE=1, or focus serve with --allow-weights", err)
	}
	if err == nil && !r.sglang() {
		state, _ := r.get(ctx, "/is_paused")
		r.wasPaused = state.Get("is_paused").Bool()
	}
	return err
}

func (r *replica) version(ctx context.Context) (string, error) {
	route := "/weight_info"
	if r.sglang() {
		route = "/get_model_info"
	}
	info, err := r.get(ctx, route)
	return cmp.Or(info.Get("weight_version").String(), "default"), err
}

// pause aborts the running replies, which their clients continue. So no token is sampled from a
// KV cache of the old weights. vLLM also empties its prefix cache here, and SGLang when it loads.
func (r *replica) pause(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, 2*time.Minute)
	defer cancel()
	if !r.sglang() {
		return r.order(ctx, "/pause?mode=abort&clear_cache=true", object{})
	}
	err := r.order(ctx, "/pause_generation", object{"mode": "abort"})
	if errors.Is(err, errKey) {
		return fmt.Errorf("%w; start SGLang with --admin-api-key, and name the variable that has this key in policy.admin_key_env", err)
	}
	return err
}

func (r *replica) load(ctx context.Context, withHead string) error {
	folder := r.update.Checkpoint.Folder
	switch {
	case r.sglang():
		return r.order(ctx, "/update_weights_from_disk", object{"model_path": folder, "weight_version": r.update.Version, "flush_cache": true})
	case r.update.Checkpoint.Adapter:
		_, err := call(ctx, r.conn, "/v1/load_lora_adapter", object{"lora_name": r.model, "lora_path": folder, "load_inplace": true})
		if errors.Is(err, errNoRoute) {
			return fmt.Errorf("%w; start vLLM with --enable-lora and VLLM_ALLOW_RUNTIME_LORA_UPDATING=1", err)
		}
		return err
	case r.needsHead():
		folder = withHead
	}
	return r.order(ctx, "/collective_rpc", object{"method": "reload_weights", "kwargs": object{"weights_path": folder}})
}

// name gives the weights a version, unless they have it.
func (r *replica) name(ctx context.Context, version string) error {
	if now, err := r.version(ctx); err == nil && now == version {
		return nil
	}
	if err := r.order(ctx, "/update_weight_version", object{"new_version": version}); err != nil {
		return err
	}
	now, err := r.version(ctx)
	if err == nil && now != version {
		return fmt.Errorf("it calls its weights %q instead of %q", now, version)
	}
	return err
}

func (r *replica) resume(ctx context.Context) error {
	if r.sglang() {
		return r.order(ctx, "/continue_generation", object{})
	}
	return r.order(ctx, "/resume", object{})
}
