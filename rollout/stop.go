package rollout

// StopReason says why a rollout ended. It is empty while the rollout goes on.
//
// A reason that this package does not declare, such as one of a user's environment, is scored, trained and not truncated.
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

// stopClass says what becomes of a rollout that has ended.
type stopClass struct{ scored, trained, truncated bool }

var (
	stopOrdinary  = stopClass{scored: true, trained: true}
	stopAtLimit   = stopClass{scored: true, trained: true, truncated: true}
	stopUntrained = stopClass{scored: true}
	stopUnscored  = stopClass{}
)

// stops declares each reason. The entries have no field names, so that one without its class does not compile. A test
// finds a constant without an entry.
var stops = map[StopReason]struct {
	class    stopClass
	sentence string
}{
	StopAnswered:      {stopOrdinary, "The policy gave its final answer."},
	StopEnvDone:       {stopOrdinary, "The environment ended the episode."},
	StopMaxSteps:      {stopAtLimit, "The rollout reached its limit of turns before the environment ended the episode."},
	StopMaxTokens:     {stopAtLimit, "The last reply reached a token limit or was ended in a loop, or the rollout's token budget was spent."},
	StopContextFull:   {stopAtLimit, "The prompt left no room for a whole reply in the model's window."},
	StopParseFailures: {stopOrdinary, "The policy made too many unusable attempts in a row."},
	StopFoldFailed:    {stopOrdinary, "A fold produced no usable notes."},
	StopFoldStuck:     {stopAtLimit, "Right after a fold, the prompt was still too long for the model's window."},
	StopRefused:       {stopOrdinary, "The model's chat template cannot render the conversation, or rewrites the history although the job forbids that."},
	StopPictureToken:  {stopUntrained, "The policy sampled a token that only a picture may have. The rollout is scored, but not trained."},
	StopTimeLimit:     {stopAtLimit, "The policy's actions took longer than the time limit."},
	StopProgramFailed: {stopOrdinary, "The agent program ended with an error after at least one turn."},
	StopLot:           {stopOrdinary, "The search has stopped the rollout at random. It keeps the rewards of its turns, and its outcome counts as 0."},
	StopCancelled:     {stopUnscored, "The job was stopped before the rollout ended."},
	StopFailed:        {stopUnscored, "The infrastructure failed; the rollout has no reward."},
}

// StopReasons returns every reason with its sentence.
func StopReasons() map[StopReason]string {
	out := make(map[StopReason]string, len(stops))
	for r, declared := range stops {
		out[r] = declared.sentence
	}
	return out
}

// Sentence explains the reason; empty for an unknown reason.
func (r StopReason) Sentence() string { return stops[r].sentence }

// Truncated reports whether a limit ended the rollout before the policy or the
// environment did.
func (r StopReason) Truncated() bool { return r.class().truncated }

// Scored reports whether a rollout with this reason may have a reward.
func (r StopReason) Scored() bool { return r.class().scored }

// Trained reports whether a rollout with this reason may be trained. Such a rollout is also scored. A search or an
// estimator can still leave it out.
func (r StopReason) Trained() bool { return r.class().trained }

func (r StopReason) class() stopClass {
	if declared, ok := stops[r]; ok {
		return declared.class
	}
	return stopOrdinary
}
