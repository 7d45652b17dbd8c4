// Package tinylm is the embedded policy: a small transformer that runs inside focus on the CPU. It loads ordinary
// Hugging Face checkpoint folders of Llama, Qwen3 and dense Granite, and serves many requests at the same time.
//
// Invariants:
//
//  1. The logits of a sequence depend only on the model and the sequence's own ids, bit for bit. Other requests, chunks,
//     the prefix cache, the number of threads and the machine make no difference. So every sum has a fixed order,
//     the processor never decides whether multiplication and addition are fused, and functions whose last bit differs
//     between processors are not used.
//  2. The random numbers of a request depend only on its seed, so the same request gives the same result at any
//     concurrency.
//  3. A setting of a checkpoint that this package does not support is an error that names the key.
//  4. A sampled stop id is part of the result, with its logprob. IDs and Logprobs have equal length.
//  5. A position is written once, by the sequence that claimed it. Other sequences learn of it only after that, so they
//     read shared blocks without a lock.
//  6. The prefix cache has at most Options.CacheBytes, or its default size. At most Workers × Batch sequences are
//     computed at the same time.
//
// Example:
//
//	p, err := tinylm.NewPolicy(tinylm.PolicyConfig{Model: "checkpoint"})
//	if err != nil {
//		return err
//	}
//	defer p.Close()
//
// It does not train, quantise or stream, and it computes in float32 only.
//
// # Adapters
//
// A folder with adapter_config.json is a LoRA adapter of peft. It is merged in float32 into the base model that this
// file names. Its own tokenizer takes the place of the base model's. LoRA, rsLoRA, DoRA of linear layers, rank_pattern,
// alpha_pattern and modules_to_save are supported. If it changes only one of two tied layers, the other stays as it
// is, as in training. An unknown setting or an unused tensor is an error.
//
// # Arithmetic
//
// The kind local of a job and focus serve use fused multiply-add for a model with at least 2^24 weights in its layers.
// A processor without that instruction emulates it exactly, and slowly. A smaller model rounds each product, which is
// fast on any processor. So does a model that your own Go code loads, since its stored runs depend on those bits.
//
// # Layout
//
// Weights, keys and values are stored in panels of 16 lanes. One operation, tile, multiplies a panel by the vectors of
// many tokens:
//
//	       lane 0 … 15
//	      ┌────────────┐
//	k = 0 │            │ · x[0]
//	k = 1 │            │ · x[1]
//	  …   │     w      │    …          what is stored   what k counts          what a lane is
//	      │            │               ─────────────    ───────────────────    ─────────────────────────
//	n - 1 │            │ · x[n-1]      a matrix         its columns            a row, an element of W·x
//	      └────────────┘               a head's keys    the head's elements    a position of the block
//	       y[0] … y[15]                its values       positions              an element of the head
//
// Each lane has sums of its own, so computing 16 of them side by side changes no bit. A block of the KV cache holds 16
// positions because a panel has 16 lanes. Weights in bfloat16 keep their size: each element of their panels has two of
// them, and tile widens them in its registers.
//
// The program internal/gentile writes tile in assembly for AVX-512, AVX2, SSE2 and NEON; run go generate after a change.
// The exponentials of softmax and of the gate are in assembly for AVX2 alone. Everything else is plain Go, which gives
// the same bits. With GODEBUG=cpu.avx512f=off or cpu.avx2=off, an amd64 machine runs what older processors run. With
// the build tag purego, every machine runs plain Go.
//
// # Prefix cache
//
// The prefix cache has the keys, the values and the last hidden state of positions that any sequence has computed, and
// finds them by the ids up to the position. Rollouts of one group share their prompt, and often the beginning of their
// replies. As long as their ids are equal, only one of them computes, and the others only sample.
//
// By default the cache may have 256 MiB, or 32 sequences of the model's full length if that is more. It never has more
// than a quarter of the memory that the weights leave, on the machine or in its container. On Linux, it stops growing
// beyond 256 MiB once less than a quarter of the memory is free.
package tinylm
