package weights

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"time"

	"github.com/tidwall/gjson"

	"focus/internal/fault/notice"
)

// This file has the steps of an update of the weights, for SGLang and for vLLM. focus serve has the routes of vLLM. The
// routes are in entrypoints/rl/online/api_router.py of vLLM 0.32.0, and in srt/entrypoints/http_server.py of SGLang
// 1.0.1.

// pauseLimit is the time in which a server must end its running requests.
const pauseLimit = 2 * time.Minute

func (r *replica) sglang() bool    { return r.owner == "sglang" }
func (r *replica) needsHead() bool { return !r.sglang() && r.owner != "focus" }

// findModel asks which program the server is, and which model it serves.
func (r *replica) findModel(ctx context.Context) error {
	models, err := r.get(ctx, "/v1/models")
	if err != nil {
		return err
	}
	r.owner = models.Get("data.0.owned_by").Str
	r.model = models.Get("data.0.id").Str
	r.root = models.Get("data.0.root").Str
	r.servesAdapter = slices.ContainsFunc(models.Get("data").Array(), func(m gjson.Result) bool {
		return m.Get("id").Str == r.update.Adapter && m.Get("parent").Str != ""
	})
	return nil
}

// identify finds out what kind of server a replica is, and returns an error if that server cannot take the checkpoint.
func (r *replica) identify(ctx context.Context) error {
	if err := r.update.Late.await(ctx, r.conn.Name); err != nil {
		return err
	}
	err := r.findModel(ctx)
	if err != nil {
		return err
	}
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
	r.oldVersion, err = r.version(ctx)
	if errors.Is(err, errNoRoute) {
		return fmt.Errorf("%w; start vLLM 0.27 or later with VLLM_SERVER_DEV_MODE=1, or focus serve with --allow-weights", err)
	}
	if err != nil {
		return err
	}
	if err := r.findRanks(ctx); err != nil {
		return err
	}
	if r.sglang() {
		return r.checkSGLang(ctx)
	}
	r.findVLLMState(ctx)
	if r.maySleep && r.update.Checkpoint.Adapter {
		return errAdapterInSleep
	}
	return r.checkQuantisation(ctx)
}

// checkSGLang refuses an update of which SGLang would load only a part, or that would damage its draft model.
func (r *replica) checkSGLang(ctx context.Context) error {
	started, _ := r.get(ctx, "/server_info") // ignore an error, because each field is optional
	model, draft := started.Get("model_path").Str, started.Get("speculative_draft_model_path").Str
	if draft != "" && draft != model && started.Get("speculative_algorithm").Str != "" {
		return fmt.Errorf("SGLang would load the checkpoint into its draft model %s too: start it without speculative decoding, or let your trainer send the weights", draft)
	}
	r.root = model
	r.maySleep = canWakeSGLang(started)
	if err := r.checkQuantisation(ctx); err != nil {
		return err
	}
	if method := started.Get("quantization").Str; method != "" && r.update.Checkpoint.Quantisation() == "" {
		// SGLang can quantise new weights only with the methods that have restore_weights_before_loading
		// (srt/layers/quantization of SGLang 1.0.1).
		r.update.warn(notice.WeightsUnchecked, "flag", fmt.Sprintf("server %s has --quantization %s, and SGLang cannot quantise new weights with every method. "+
			"If the load fails or the logprobs move far, start it without that flag", r.conn.Name, method))
	}
	if model == r.update.Checkpoint.Folder {
		model = "" // the trainer has saved the new checkpoint over the served model
	}
	if err := r.update.Checkpoint.NamesLike(model, r.update.Model); err != nil {
		return fmt.Errorf("SGLang would keep a part of its old weights: %w", err)
	}
	return nil
}

func (r *replica) version(ctx context.Context) (string, error) {
	route := "/weight_info"
	if r.sglang() {
		route = "/model_info"
	}
	info, err := r.get(ctx, route)
	return cmp.Or(info.Get("weight_version").String(), "default"), err
}

// pause aborts the running replies, which their clients continue. So no token is sampled from a
// KV cache of the old weights. vLLM also empties its prefix cache here, and SGLang when it loads.
func (r *replica) pause(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, pauseLimit)
	defer cancel()
	return r.update.Late.send(ctx, r.conn.Name, r.requestPause)
}

func (r *replica) requestPause(ctx context.Context) error {
	if !r.sglang() {
		return r.post(ctx, "/pause?mode=abort&clear_cache=true", object{})
	}
	err := r.post(ctx, "/pause_generation", object{"mode": "abort"})
	if errors.Is(err, errKey) {
		return fmt.Errorf("%w; start SGLang with --admin-api-key, and name the variable that has this key in policy.admin_key_env", err)
	}
	return err
}

// loadAndLabel loads the weights, and makes sure that the process which has loaded them has their label.
func (r *replica) loadAndLabel(ctx context.Context, withHead string) error {
	if err := r.wakeWeights(ctx); err != nil {
		return err
	}
	label := r.label.String()
	// Set the marked label before the load. If the server still has it afterwards, it has not restarted in between.
	markFirst := r.label.Mark != "" && !r.sglang()
	if markFirst {
		if err := r.setLabel(ctx, label); err != nil {
			return err
		}
	}
	switch err := r.load(ctx, withHead); {
	case errors.Is(err, errNoRoute) && !r.wasPaused && !r.maySleep:
		// The server has not begun to load, so it can go on with its old weights.
		return errors.Join(err, r.setLabel(ctx, r.oldVersion), r.resume(ctx))
	case died(err), err != nil && ctx.Err() != nil:
		return err
	case err != nil:
		if markFirst {
			err = errors.Join(err, r.setLabel(ctx, unnamed()))
		}
		return fmt.Errorf("%w; it stays paused, because its weights may be incomplete: %s, and run the update again", err, r.loadAdvice(err))
	}
	if r.label.Mark != "" {
		now, err := r.version(ctx)
		if err == nil && now != label {
			return errRestarted
		}
		return err
	}
	if err := r.setLabel(ctx, label); err != nil || r.sglang() {
		return err
	}
	// Without a mark, only the pause shows a restart: a new process is not paused. Such a process has the weights that
	// it was started with, so it must not keep the new name.
	if state, _ := r.get(ctx, "/is_paused"); state.Get("is_paused").Type == gjson.False {
		return errors.Join(errRestarted, r.setLabel(ctx, "default"))
	}
	return nil
}

var (
	unreadable  = regexp.MustCompile(`(?i)no such file|permission denied|cannot find any model weights|repo id|no adapter found|no such folder`)
	outOfMemory = regexp.MustCompile(`(?i)out of memory`)
)

// loadAdvice says what to do about a refused load. vLLM often gives the cause only in its log.
func (r *replica) loadAdvice(err error) string {
	switch {
	case unreadable.MatchString(err.Error()):
		return "make sure that it can read " + r.update.Checkpoint.Folder
	case outOfMemory.MatchString(err.Error()):
		return "free some of its GPU memory"
	}
	return "find the cause in its log"
}

// awaitIdle waits until a paused SGLang has no request left, which it shows by emptying its cache. Its pause waits only
// for requests that still have a client, and a load fails if a request without a client is still running.
func (r *replica) awaitIdle(ctx context.Context) error {
	for limit := time.Now().Add(pauseLimit); ; time.Sleep(100 * time.Millisecond) {
		err := r.post(ctx, "/flush_cache", object{})
		if errors.Is(err, errNoRoute) {
			return nil // a proxy hides this route; a load on a busy server still fails safely
		}
		if !errors.Is(err, errRefused) || time.Now().After(limit) {
			return err
		}
	}
}

// unnamed returns a label without a version name, for a server whose weights may be old, new or mixed.
func unnamed() string { return Label{Mark: NewMark(), Trained: true}.String() }

// load makes a paused server read the checkpoint. The server may go on with that after ctx has ended.
func (r *replica) load(ctx context.Context, withHead string) error {
	if r.sglang() {
		if err := r.awaitIdle(ctx); err != nil {
			return err
		}
	}
	began := time.Now()
	err := r.update.Late.send(ctx, r.conn.Name, func(ctx context.Context) error { return r.requestLoad(ctx, withHead) })
	r.loadTook = time.Since(began)
	return err
}

func (r *replica) requestLoad(ctx context.Context, withHead string) error {
	folder := r.update.Checkpoint.Folder
	switch {
	case r.sglang():
		return r.post(ctx, "/update_weights_from_disk", object{"model_path": folder, "weight_version": r.label.String(), "flush_cache": true})
	case r.update.Checkpoint.Adapter:
		if err := r.update.mayChangeServers(); err != nil {
			return err
		}
		_, err := call(ctx, r.conn, "/v1/load_lora_adapter", object{"lora_name": r.model, "lora_path": folder, "load_inplace": true})
		if errors.Is(err, errNoRoute) {
			return fmt.Errorf("%w; start vLLM with --enable-lora and VLLM_ALLOW_RUNTIME_LORA_UPDATING=1", err)
		}
		return err
	case r.needsHead():
		folder = withHead
	}
	return r.post(ctx, "/collective_rpc", object{"method": "reload_weights", "kwargs": object{"weights_path": folder}})
}

// setLabel sets the version name of a server's weights, unless they have it already, and checks that the server reports
// it.
func (r *replica) setLabel(ctx context.Context, version string) error {
	ctx, cancel := context.WithTimeout(ctx, pauseLimit)
	defer cancel()
	if now, err := r.version(ctx); err == nil && now == version {
		return nil
	}
	if err := r.post(ctx, "/update_weight_version", object{"new_version": version}); err != nil {
		return err
	}
	now, err := r.version(ctx)
	if err == nil && now != version {
		return fmt.Errorf("%w: it calls its weights %q instead of %q", errRestarted, now, version)
	}
	return err
}

func (r *replica) resume(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, pauseLimit)
	defer cancel()
	if r.sglang() {
		return r.post(ctx, "/continue_generation", object{})
	}
	return r.post(ctx, "/resume", object{})
}
