package weights

import (
	"context"
	"maps"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/tidwall/gjson"

	"focus/policy/internal/checkpoint"
)

// checksumLimit is the time in which a server must hash its weights.
const checksumLimit = 5 * time.Minute

// shard is the part of a tensor that one GPU has.
type shard struct{ gpu, tensor string }

// checksums has the SHA-256 of each shard of one copy of the weights. A server has a copy for each data-parallel rank.
type checksums map[shard]string

// ofNothing is the checksum of an empty tensor. vLLM on a CPU reports it for its linear layers, whose weights it keeps
// elsewhere.
const ofNothing = "e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855"

// trainedName matches the tensors that only an update changes. It leaves out buffers, the scales of the KV cache, and
// joined experts, which a server may move between its GPUs.
var trainedName = regexp.MustCompile(`\.(weight|bias|qweight|weight_packed)$`)

// readChecksums returns the checksums of each of a server's copies of the weights, or nil if the server gives none. The
// weights must be in GPU memory. The routes are weight_checker in entrypoints/rl/online/api_router.py of vLLM 0.32.0,
// and check_weights in srt/entrypoints/http_server.py of SGLang 1.0.1.
func (r *replica) readChecksums(ctx context.Context) (copies []checksums) {
	ctx, cancel := context.WithTimeout(ctx, checksumLimit)
	defer cancel()
	seen := map[shard]int{}
	add := func(gpu, name, sum string) {
		if sum == "" || sum == ofNothing || !trainedName.MatchString(name) {
			return
		}
		// Each data-parallel rank lists the same shards again.
		s := shard{gpu, checkpoint.ServedName(name)}
		if seen[s] == len(copies) {
			copies = append(copies, checksums{})
		}
		copies[seen[s]][s] = sum
		seen[s]++
	}
	admin := r.conn.WithKey(r.update.AdminKey)
	if r.sglang() {
		answer, _ := call(ctx, admin, "/weights_checker", object{"action": "raw_checksum", "selector": "target"})
		for _, gpu := range answer.Get("ranks").Array() {
			place := gpu.Get("parallelism_info.0.[pp_rank,tp_rank]").Raw
			for name, sum := range gpu.Get("checksums").Map() {
				add(place, name, sum.Str)
			}
		}
		return copies
	}
	answer, _ := call(ctx, admin, "/weight_checker", object{"action": "checksum"})
	answer.Get("checksums").ForEach(func(key, sum gjson.Result) bool {
		_, rest, _ := strings.Cut(key.Str, ":") // a key of vLLM has the form dp0:pp0:pcp0:tp0:NAME
		end := strings.LastIndexByte(rest, ':') + 1
		add(rest[:end], rest[end:], sum.Str)
		return true
	})
	return copies
}

// sameShards reports whether two copies of the weights are split over their GPUs in the same way, so that their
// checksums can be compared.
func (c checksums) sameShards(other checksums) bool {
	return maps.EqualFunc(c, other, func(string, string) bool { return true })
}

func (c checksums) differences(other checksums) (n int) {
	for s, sum := range c {
		if other[s] != sum {
			n++
		}
	}
	return n
}

// matches counts the shards whose checksum equals a checkpoint's tensor of the same name, and the shards whose checksum
// differs. A different checksum proves nothing: a server may split, pad, reorder or quantise a tensor.
func (c checksums) matches(digests map[string]checkpoint.Digest) (equal, other int) {
	for s, sum := range c {
		if d, ok := digests[s.tensor]; ok && d.Matches(sum) {
			equal++
		} else if ok {
			other++
		}
	}
	return equal, other
}

var layerNumber = regexp.MustCompile(`\.\d+\.`)

// unlikeOtherLayers returns a tensor that differs from a checkpoint's, although the same tensor of another layer is
// equal to it. A server without quantisation stores both in the same way, so the values must differ. It returns "" if
// there is no such tensor.
func (c checksums) unlikeOtherLayers(digests map[string]checkpoint.Digest) (tensor string) {
	storedWhole := map[string]bool{}
	var others []string
	for s, sum := range c {
		if d, ok := digests[s.tensor]; ok && d.Matches(sum) {
			storedWhole[layerNumber.ReplaceAllString(s.tensor, "..")] = true
		} else if ok {
			others = append(others, s.tensor)
		}
	}
	slices.Sort(others)
	for _, name := range others {
		if storedWhole[layerNumber.ReplaceAllString(name, "..")] {
			return name
		}
	}
	return ""
}

// weightsCopy has the checksums of one copy of a server's weights before and after an update. before is nil if it is
// not known.
type weightsCopy struct {
	replica *replica
	// rank is the position of the copy among those of its replica.
	rank          int
	before, after checksums
}

func (c weightsCopy) unchanged() bool { return maps.Equal(c.before, c.after) }

// copiesOf returns the checksums of all copies of the weights in the replicas on which no step has failed.
func copiesOf(all ...*replica) (copies []weightsCopy) {
	for _, r := range withoutError(all) {
		for i, after := range r.sumsAfter {
			c := weightsCopy{replica: r, rank: i, after: after}
			if i < len(r.sumsBefore) && after.sameShards(r.sumsBefore[i]) {
				c.before = r.sumsBefore[i]
			}
			copies = append(copies, c)
		}
	}
	return copies
}
