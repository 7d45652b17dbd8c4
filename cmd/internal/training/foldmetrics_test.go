package training

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"focus/internal/batch/tally"
)

func TestABatchCountsShortenedRequestsAndUnusedSummaries(t *testing.T) {
	kept := tally.Tally{Folds: tally.Folds{Shortened: 2}, UnusedSummaries: tally.UnusedSummaries{Finished: 1, Tokens: 30}}
	dropped := dropCounts{count: tally.Tally{UnusedSummaries: tally.UnusedSummaries{Finished: 1, Tokens: 12}}}
	m := metricsWith(&kept, nil, 0, dropped)
	assert.Equal(t, 2.0, m["folds/shortened_requests"])
	assert.Equal(t, 42.0, m["unused_summaries/generated_tokens"])
	assert.NotContains(t, metricsWith(&tally.Tally{}, nil, 0, dropCounts{}), "unused_summaries/generated_tokens")
}
