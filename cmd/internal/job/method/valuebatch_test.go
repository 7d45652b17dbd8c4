package method

import (
	"encoding/json"
	"errors"
	"strconv"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"
)

func TestABadNodeFailsNoOtherOfItsBatch(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var sizes []int
		busy := make(chan struct{})
		b := &batcher{size: 3, most: 1, call: func(nodes []json.RawMessage) (values []*float64, errs error) {
			<-busy
			sizes = append(sizes, len(nodes))
			for _, node := range nodes {
				value, err := strconv.ParseFloat(string(node), 64)
				values = append(values, &value)
				errs = errors.Join(errs, err)
			}
			return values, errs
		}}
		got := make([]float64, 6)
		for i, node := range []string{"1", "2", "bad", "4", "5", "6"} {
			go func() {
				if values, err := b.ask(t.Context(), []json.RawMessage{[]byte(node)}); err == nil {
					got[i] = *values[0]
				} else {
					got[i] = -1
				}
			}()
			synctest.Wait()
		}
		close(busy)
		synctest.Wait()
		require.Equal(t, []float64{1, 2, -1, 4, 5, 6}, got)
		require.Equal(t, []int{1, 3, 1, 1, 1, 2}, sizes)
	})
}
