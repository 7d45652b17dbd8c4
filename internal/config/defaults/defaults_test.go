package defaults

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

type config struct {
	Count    int           `default:"9"`
	Mode     string        `default:"{safe}"`
	Limit    time.Duration `default:"2m"`
	On       *bool         `default:"true"`
	Scale    []float64     `default:"[0, 1]"`
	Untagged int
}

func TestFillSetsZeroFields(t *testing.T) {
	want := config{Count: 9, Mode: "{safe}", Limit: 2 * time.Minute, On: new(true), Scale: []float64{0, 1}}
	require.Equal(t, want, Fill(config{}))
}

func TestFillKeepsWhatIsSet(t *testing.T) {
	set := config{Count: -1, Mode: "other", Limit: time.Second, On: new(false), Scale: []float64{}, Untagged: 3}
	require.Equal(t, set, Fill(set))
}

func TestFillPanicsForATagOfAnotherType(t *testing.T) {
	type wrong struct {
		Count int `default:"nine"`
	}
	require.Panics(t, func() { Fill(wrong{}) })
}
