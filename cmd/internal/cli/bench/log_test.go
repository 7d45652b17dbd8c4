package bench_test

import (
	"fmt"
	"os"
	"testing"

	"github.com/stretchr/testify/require"

	"focus/cmd/internal/cli/bench"
	"focus/policy/scripted"
)

// BenchmarkLogOfReplies compares an engine that logs its replies with one that does not, on
// the same fake server in another process. The log must cost at most 5 % of the turns. The
// control is a second engine without a log: on a busy machine its ratio is far from 1, and then
// the other ratio means nothing.
func BenchmarkLogOfReplies(b *testing.B) {
	for _, prompt := range []int{128, 8192} {
		b.Run(fmt.Sprint(prompt), func(b *testing.B) {
			b.Setenv(serverFlag, "1")
			srv, err := bench.StartProcess(b.Context(), os.Args[0], "-model", "fake", "-reply", "steady:32", "-eos", fmt.Sprint(scripted.IMEnd))
			require.NoError(b, err)
			defer func() { require.NoError(b, srv.Stop()) }()
			var all []*bench.Engine
			for _, dir := range []string{"", "", b.TempDir()} {
				e, err := bench.NewEngine(b.Context(), bench.EngineConfig{URL: srv.URL, Model: "fake", PromptIDs: prompt, Log: dir})
				require.NoError(b, err)
				defer func() { require.NoError(b, e.Close()) }()
				all = append(all, e)
			}
			for b.Loop() {
				c, err := bench.Compare(b.Context(), bench.Plan{Turns: 1000 * 512 / (512 + prompt/4), Rounds: 60}, all[0], all[1], all[2])
				require.NoError(b, err)
				for i, name := range []string{"control", "log"} {
					b.ReportMetric(c.Ratios[i].Rate.Median, name+"-rate-ratio")
					b.ReportMetric(c.Ratios[i].CPU.Median, name+"-cpu-ratio")
				}
				b.ReportMetric(c.Series[2].Rate.Median, "turns/s")
			}
		})
	}
}
