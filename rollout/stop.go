package rollout

// StopReason says why a rollout ended. It is empty while the rollout goes on.
type StopReason string

const (
	StopAnswered      StopReason = "answered"
	StopEnvDone       StopReason = "env_done"
	StopMaxSteps      StopReason = "max_steps"
	StopMaxTokens     StopReason = "max_tokens"
	StopContextFull   StopReason = "context_full"
	StopParseFailures StopReason = "parse_failures"
	StopFoldFailed    StopReason = "fold_failed"
	StopFoldStuck     StopReason = "fold_stuck"
	StopRefused       StopReason = "template_refused"
	StopPictureToken  StopReason = "picture_token"
	StopTimeLimit     StopReason = "time_limit"
	StopProgramFailed StopReason = "program_failed"
	StopLot           StopReason = "lot"
	StopCancelled     StopReason = "cancelled"
	StopFailed        StopReason = "failed"
)

var stopSentences = map[StopReason]string{
	StopAnswered:      "The policy gave its final answer.",
	StopEnvDone:       "The environment ended the episode.",
	StopMaxSteps:      "The step budget was spent before the environment ended the episode.",
	StopMaxTokens:     "The last reply reached a token limit or was ended in a loop, or the rollout's token budget was spent.",
	StopContextFull:   "The prompt left no room for a whole reply in the model's window.",
	StopParseFailures: "The policy made too many unusable attempts in a row.",
	StopFoldFailed:    "A fold produced no usable notes.",
	StopFoldStuck:     "Right after a fold, the prompt was still too long for the model's window.",
	StopRefused:       "The model's chat template cannot render the conversation, or rewrites the history although the job forbids that.",
	StopPictureToken:  "The policy sampled a token that only a picture may have. The rollout is scored, but not trained.",
	StopTimeLimit:     "The policy's actions took longer than the time limit.",
	StopProgramFailed: "The agent program ended with an error after at least one turn.",
	StopLot:           "The search has stopped the rollout by lot. It keeps the rewards of its turns, and its outcome counts as 0.",
	StopCancelled:     "The job was stopped before the rollout ended.",
	StopFailed:        "The infrastructure failed; the rollout has no reward.",
}

// StopReasons returns every reason with its sentence.
func StopReasons() map[StopReason]string {
	out := make(map[StopReason]string, len(stopSentences))
	for r, s := range stopSentences {
		out[r] = s
	}
	return out
}

// Sentence explains the reason; empty for an unknown reason.
func (r StopReason) Sentence() string { return stopSentences[r] }

// Truncated reports whether a limit ended the rollout before the policy or the
// environment did.
func (r StopReason) Truncated() bool {
	switch r {
	case StopMaxSteps, StopMaxTokens, StopContextFull, StopFoldStuck, StopTimeLimit:
		return true
	}
	return false
}

// Scored reports whether a rollout with this reason may have a reward.
func (r StopReason) Scored() bool { return r != StopCancelled && r != StopFailed }
