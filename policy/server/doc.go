// Package server is a policy that samples from replicas of vLLM, SGLang or llama-server. Prompts
// are sent as token ids, and replies come back as token ids with one logprob each.
//
//	cfg := server.Defaults()
//	cfg.URL = "http://localhost:8000"
//	cfg.Tokenizer = "Qwen/Qwen3-0.6B"
//	model, err := server.Open(ctx, cfg)
//	if err != nil {
//		return err
//	}
//	defer model.Close()
//	err = model.Probe(ctx) // a job does that itself
//
// # Rules
//
//  1. Each request sets every sampling parameter, so the server's own defaults
//     never apply. A reply ends soon after a stop string, also on a server that takes none.
//  2. Every reply is checked: the number of ids, logprobs and usage, the values of
//     the logprobs, and the reason why it ended. For some requests the server also
//     returns the prompt, which must be the one that was sent. A reply that fails
//     a check becomes a policy.Error that says what to do.
//  3. max_tokens is never more than what the prompt leaves of the window.
//  4. Each attempt has its own request id. If an attempt may still be running, the
//     server is told to abort it.
//  5. A failed request is sent again with the same seed, so the sample does not
//     depend on the number of attempts. Nothing else sends a request again.
//  6. If the server ends a reply early, a new request with a new seed continues it. On
//     servers that tell the size of their cache, every long reply is sampled in such parts,
//     whose lengths depend only on the prompt. Each part records the version of its weights.
//  7. Close leaves no goroutine and no connection.
//  8. Logprobs must come from the model. When 16 ids in a row have the same
//     logprob, or when all logprobs since the probe were 0, the server must score
//     the ids. The reply is refused unless the scores agree with its logprobs. A
//     server that cannot score is refused after 128 such ids. Processed logprobs
//     after a temperature other than 1 or after truncation cannot be compared with
//     scores: the scores of the prompt must then differ from each other. With
//     truncation, honest logprobs are often 0, so the server is asked once a run.
//  9. A span has the version that the reply gives it, or else the one that its server
//     named just before the request. A replica without the newest weights gets no work.
//  10. A replica that joins or returns is probed first. While none is up, requests wait.
//
// After [policy.Backend.Train], a trainer says which weights are the newest. The rules below then
// decide the version of a span, and not the name that a server gives:
//
//  11. Each update records a proof for each process that took it: a mark in its label, a name that
//     the trainer gave it, or the time of its start. A restart loses all three.
//  12. A reply counts only if that proof holds in the reply, or in an answer after it. It gets
//     the trainer's version. Otherwise it is sampled again elsewhere.
//  13. A mark is written before the trainer sends weights, and read after that. So no restart falls between
//     the weights and their proof.
//  14. Before the first update, version 0 is what the servers were started with, unless their
//     label shows an earlier training.
//  15. A server that has none of the three works on the trainer's word, with a warning, until it
//     refuses a connection.
//
// A server that has restarted can load the last checkpoint again (reload.go). It gets a new mark and a new proof as in an
// update, and the others go on working. So can a server into which another job has loaded that same checkpoint, once
// that job has ended and a request finds no server (handback.go).
//
// A replica that fails or is silent in an update, while another one takes it, is sick (sick.go). It gives back its
// requests, and no later update or pause waits for it. A reload in the background brings it back (reloadrun.go). If
// the weights cannot be loaded again, it takes part in updates again once it has sampled (exam.go).
//
// The job says when the policy is a teacher (teacher.go, silence.go):
//
//  16. Scores count only if their replica then shows the folder and the logprobs of the start, or a new label.
//     A replica that shows other weights twice gets no more work.
//  17. A replica that answers no request for a minute, not even a short one, is down.
//
// The sampler is not trusted either (samples.go, probereplies.go):
//
//  18. A reply with tokens that are too unlikely for their logprobs waits until further replies clear its replica.
//     If they prove it wrong, that reply and all later ones of the replica are errors that stop the job.
//  19. With OmitSeeds, a replica gets no seeds if its probe has seen replies differ without them. A request that
//     is sent again is then a new sample.
//
// A hosted service is reached through the Python package's plug-in for Tinker (hosted.go):
//
//  20. Its labels name saved checkpoints, and each reply has the one that sampled it. A pause waits for its replies.
//  21. Its probe has no time limit. A refusal of the service stops the job.
//
// A policy:
//
//	cfg := server.Defaults()
//	cfg.URLs = []string{"http://node1:8000", "http://node2:8000"}
//	pol, err := server.Open(ctx, cfg)
//	if err != nil {
//		return err
//	}
//	defer pol.Close()
//	if err := pol.Probe(ctx); err != nil {
//		return err // one line: the URL, the problem, what to do
//	}
//
// It does not stream, batch prompts or start servers.
//
// # Words for weights
//
//   - A label is the text that a server keeps for its weights: a name such as step-3, and perhaps a mark.
//   - A mark is a random text that the policy adds to a label. Only one process has it, until it restarts.
//   - A version is what a row records.
//   - A proof says how to recognise a process that has taken the trainer's last update.
//   - The owner is the policy of the process that the trainer talks to. Workers on other machines follow it.
//
// # Parts
//
// A [Policy] only forwards to its parts, which open.go makes. A part uses only parts that stand before it in this
// list, and never the Policy.
//
// The state:
//
//   - background (background.go) owns the goroutines that watch servers and send aborts.
//   - network (network.go) makes the connections.
//   - localModel (localmodel.go) has the tokenizer, the chat template and the facts from config.json.
//   - servedModel (servedmodel.go) has the capabilities that all replicas share, and the newest weights.
//   - ledger (ledger.go) has the state of each replica, and the rules that say which of them get work. It sends no
//     request. The rules for weights are in version.go without a trainer, in ledgertraining.go with one, and in
//     lineage.go for a worker.
//   - fleet (fleet.go, ranks.go) guards the ledger with its lock, and keeps the pool in step with it.
//
// Requests to a single replica:
//
//   - aborter (abort.go) stops requests, and pauser (pause.go) holds them back while the weights change.
//   - sender (sender.go) sends one request, with an id and a time limit.
//   - prober (prober.go) makes a probe (probe.go), which finds out what a server is and what it can do.
//   - observer (observe.go) reads and writes the labels of the weights.
//   - pictureFlusher (picturecache.go) makes a server drop its encoded images.
//   - teacher (teacher.go, silence.go) checks that the servers of a teacher keep their weights and keep answering.
//
// Changes of servers and weights:
//
//   - monitor (monitor.go) watches the health, the load and the label of each replica.
//   - membership (membership.go) applies the list of addresses, and probes all servers at the start.
//   - updateTracker (train.go, trainerupdate.go) follows the updates that a trainer or a user makes.
//   - weightLoader (loadweights.go) loads a checkpoint into the servers, and checks updates.
//
// The requests of a rollout:
//
//   - replyChecker (samples.go, constant.go) refuses a reply that cannot come from the model.
//   - versioner (spans.go) gives a reply the version of its weights, and checks its proof (proof.go).
//   - attempter (attempt.go) makes one attempt on one rank, and retrier (retry.go) repeats attempts until one is good.
//   - generator (generate.go, score.go, stop.go) puts a reply together from its parts, and scores ids.
//   - pictureExpander (pictures.go, pictureproof.go) finds the ids that stand for an image.
//
// Locks are taken in this order: the gates of a pause, the updateTracker's lock, the fleet's lock, and then the lock of
// the monitor, the teacher or the pool. The lock of background comes last.
//
// The weightLoader's lock comes before all these locks, but it has no fixed order with the gates. Train and LoadWeights
// take the lock and then pause, while CheckUpdate takes it inside the trainer's pause. So a trainer must not call Train
// during its own pause.
//
// # Data-parallel ranks
//
// A replica is all that is behind one address. Each of its ranks is a member of the pool, and each request names
// its rank (ranks.go). The probe, the check of an update and the check of a teacher ask every rank for logprobs.
// Labels, proofs, pauses and updates belong to the replica.
//
// # Pictures
//
// Each request has the bytes of all its pictures, and never a path or an address. vLLM keeps an encoded picture
// under the name that the request gives it, so that name changes with each update. SGLang keeps it until
// /flush_cache, which only an idle server accepts. The policy waits up to a minute for that, and sends the
// server no picture meanwhile.
//
// # Replicas and time limits
//
// A replica is down after a lost connection, a failed health check, or five failures in a row
// and then a failed test request. The probe refuses another model name, tokenizer or kind of
// logprobs. Its fixed text shows another model, but not a few training steps. If the server restarts
// or gets other weights under the probe, the probe begins again.
//
// A request gets GenerateTimeout for up to 4,096 tokens of max_tokens, and more in proportion. An attempt
// also gets at least twice the time of the slowest reply so far. After a timeout the limit doubles, up
// to five times. An open-ended reply is sampled in parts of at most 4,096 tokens, so the room in its context
// does not lengthen the limit. The parts of a hosted model grow with the reply.
//
// # What a reply costs
//
// A part of a long reply has 512 to 2,048 tokens, so that the reply can move to an emptier replica. With CPU
// offload, a reply is one request, unless it is open-ended or the job cuts loops.
//
// A server can sample tokens after a stop string:
//
//   - vLLM and SGLang usually sample none, and at most 16, as the local engine does.
//   - llama-server samples none, or the whole reply if the string has a special token.
//   - A server that refuses stop strings samples up to 16 tokens or a fifth of the reply. vLLM with
//     --tokens-only refuses all. Otherwise vLLM accepts 4 strings, and SGLang 32.
//
// The ids of a picture are fetched once for each size of picture.
//
// A branch fetches the routed experts of the observation before its branch point again. After a rewritten history,
// the routed experts of the whole prompt are fetched. A vLLM that returns sampling masks gets a greedy request as
// top_k 1.
package server
