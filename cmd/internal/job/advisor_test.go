package job

import (
	"testing"

	"github.com/stretchr/testify/require"

	"focus/internal/batch/rundir"
	"focus/internal/batch/tally"
)

// advisorOf returns the advisor of the test job with overrides.
func advisorOf(t *testing.T, set ...string) *advisor {
	t.Helper()
	p := parsed(t, set...)
	return &advisor{plan: p, sources: sourcesOf(p), algorithm: algorithmOf(t, p)}
}

func TestTheAdvisorNamesTheFirstCauseOfABias(t *testing.T) {
	a := advisorOf(t)
	require.Empty(t, a.firstBiasWarning())
	risks := map[tally.Risk]int{tally.RiskMasked: 1}
	require.Contains(t, a.biasWarning(risks), "credit.overlong: mask")
	risks[tally.RiskBudget] = 1
	require.Contains(t, a.biasWarning(risks), "search.budget has ended a search early")
	a.algorithm.Estimate.distill.Only = true
	require.Empty(t, a.biasWarning(risks), "no advantage comes from a reward")
}

func TestTheAdvisorRemembersThatASearchChoosesWithHindsight(t *testing.T) {
	a := advisorOf(t)
	a.algorithm.Strategy = branching()
	const cause = "chooses its forks by what was sampled after them"
	require.Contains(t, a.firstBiasWarning(), cause)
	require.Contains(t, a.biasWarning(map[tally.Risk]int{tally.RiskMasked: 1}), cause)
}

func TestTheAdvisorJudgesThePenaltiesOfEachSourceAlone(t *testing.T) {
	a := advisorOf(t)
	both := tally.Scales{0: 30, -7: 20}
	mixed := tally.Tally{Scales: both, Sources: map[string]*tally.Tally{"a": {Scales: tally.Scales{0: 30}}, "b": {Scales: tally.Scales{-7: 20}}}}
	require.Empty(t, a.magnifiedWarning(&mixed))
	mixed.Sources["b"].Scales = both
	require.Contains(t, a.magnifiedWarning(&mixed), "in 20 of 50 groups of b with a gradient, the rewards differ by less than 0.088, and in others by about 1.")
	require.Contains(t, a.magnifiedWarning(&mixed), "`credit: rloo`")
}

func TestAGroupOfOneGetsOneFixInTheLanguageOfTheJob(t *testing.T) {
	a := advisorOf(t, "search.size=1")
	require.Contains(t, a.noAdvantageWarning(), "run. Raise search.size to 2 or more; see `focus help no-advantage`")
	a.plan.FromPython = true
	require.Contains(t, a.noAdvantageWarning(), `run. Raise search={"size": …} to 2 or more; see`)
}

func TestTheAdvisorLetsATeacherTeachWithOneRollout(t *testing.T) {
	a := advisorOf(t, "search.size=1")
	require.Contains(t, a.noAdvantageWarning(), "each task has one rollout")
	a.algorithm.Estimate.distill.Weight = 1
	require.Empty(t, a.noAdvantageWarning())
}

func TestTheAdvisorWaitsForEnoughTreesBeforeItCallsThemWasteful(t *testing.T) {
	a := advisorOf(t)
	var p rundir.Progress
	p.Shapes = tally.Shapes{Trees: 5, Rollouts: 100, Effective: 10, Tokens: 1000, AsPlanned: 5}
	require.Empty(t, a.shapeWarnings(p, 6))
	a.plan.Warnings.Add(a.shapeWarnings(p, 5)...)
	require.Len(t, a.plan.Warnings.Texts(), 1)
	require.Contains(t, a.plan.Warnings.Texts()[0], "the trees waste much of their sampling")
}
