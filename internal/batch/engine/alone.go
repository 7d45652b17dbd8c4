package engine

import (
	"fmt"

	"focus/internal/fault/notice"
)

// scoringReason says why rollouts are scored in one call of the rewards. Its text tells the user why such a call can
// have only one rollout.
type scoringReason string

const (
	ofWholeGroup scoringReason = "its task had no other rollout to be scored with it"
	ofSearch     scoringReason = "this search needs each rollout to be scored as soon as it ends"
	ofHint       scoringReason = "no other rollout had the same `begin` or `say`"
	ofSolved     scoringReason = "tasks.start checks each solved conversation by itself"
	ofThinned    scoringReason = "the other rollouts of its group had failed or stopped"
)

// warnIfAlone reports each reward that compares rollouts and gets only one of those that were played. For example, a bonus for the shortest
// answer then goes to every answer.
func (j *rewardScorer) warnIfAlone(why scoringReason, played, rollouts int) {
	if rollouts != 1 {
		return
	}
	// A group can lose rollouts by chance, which is no reason to stop. The job is wrong only if it plans one alone.
	code := notice.RewardAlone
	if played > 1 && why != ofSearch {
		code, why = notice.GroupThinned, ofThinned
	}
	for _, p := range j.rewards {
		// A reward that is only assumed to compare gets no warning for a group of one. Its own trainer would give it
		// such a group too, as in an evaluation with one completion.
		if !p.Compares || p.ComparesAssumed && (why == ofWholeGroup || why == ofThinned) {
			continue
		}
		declare := "give it the key `compares: false`"
		if p.OfScript {
			declare = `pass set={"reward.compares": False}`
		}
		j.warnings.WarnEach(code, fmt.Sprintf("the reward %s got one rollout alone, because %s. "+
			"If it compares the rollouts of a task, that score is wrong. If it does not, %s", p.Name, why, declare))
	}
}
