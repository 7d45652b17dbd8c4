package weights

import (
	"context"
	"fmt"
	"regexp"

	"focus/internal/fault/notice"
	"focus/policy/internal/checkpoint"
)

// onlyFromFiles matches the methods of quantisation that need quantised files, because a server cannot apply them to
// plain weights.
var onlyFromFiles = regexp.MustCompile(`awq|gptq|compressed-tensors`)

// checkQuantisation refuses a checkpoint that is not quantised like the one that the server was started with. So a
// server that quantises by a flag takes plain weights. A LoRA adapter leaves the weights alone, and fits any server.
func (r *replica) checkQuantisation(ctx context.Context) error {
	u := r.update
	if u.Checkpoint.Adapter {
		return nil
	}
	r.served = u.otherModel(r.root)
	if r.served != nil {
		return u.Checkpoint.QuantisedLike(r.served)
	}
	method, known := r.quantisation(ctx)
	if known && method == "" && !r.sglang() { // SGLang may report no method unless a flag has set it
		r.served = u.otherModel(u.Model)
		return u.Checkpoint.QuantisedIf("")
	}
	if u.Locate != nil {
		r.served = u.otherModel(u.Locate(ctx, r.root))
	}
	// An unquantised model in policy.tokenizer says nothing about the server, because a quantised copy has the same
	// tokenizer.
	if own := u.otherModel(u.Model); r.served == nil && own != nil && own.Quantisation() != "" && method != "" {
		r.served = own
	}
	switch {
	case r.served != nil:
		return u.Checkpoint.QuantisedLike(r.served)
	case onlyFromFiles.MatchString(method):
		return u.Checkpoint.QuantisedIf(method)
	case method != "" || u.Checkpoint.Quantisation() != "":
		u.warn(notice.WeightsUnchecked, "quantisation", fmt.Sprintf("server %s was started with %q, which focus cannot compare with the checkpoint. "+
			"If only one of them is quantised, the update ruins the model: keep that folder unchanged and readable on this machine", r.conn.Name, r.root))
	}
	return nil
}

// otherModel reads the model in a folder, to compare the new checkpoint with it. It returns nil if there is no model,
// or if the trainer has saved the new checkpoint over it.
func (u *Update) otherModel(folder string) *checkpoint.Checkpoint {
	c := checkpoint.Served(folder)
	if c == nil || c.Folder == u.Checkpoint.Folder {
		return nil
	}
	return c
}

// quantisation returns the server's name for its method of quantisation, which is empty if it does not quantise.
func (r *replica) quantisation(ctx context.Context) (method string, known bool) {
	route, key := "/server_info?config_format=json", "vllm_config.model_config.quantization"
	if r.sglang() {
		route, key = "/server_info", "quantization"
	}
	info, _ := r.get(ctx, route) // not every server has this route
	return info.Get(key).Str, info.Get(key).Exists()
}
