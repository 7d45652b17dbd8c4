package python

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"focus/internal/fault/blame"
	"focus/internal/testkit/slowtest"
)

func TestWhatOnlyTheOwnerHasIsNeverAScore(t *testing.T) {
	slowtest.Mark(t)
	t.Parallel()
	other := Machine{
		Modules:  []string{"only_there"},
		Programs: []string{"only_there", "true"},
		Paths:    []string{"/owners/", "/owners/sent.json", "/owners/notes.md", "/owners/cases/", "/owners/cases/1.txt", "/owners/large"},
	}
	for _, c := range []struct {
		code string
		want any
	}{
		{`open("cases/1.txt")`, blame.Job},
		{`open("large/a/b")`, blame.Job},
		{`os.path.exists("/owners/cases/1.txt")`, blame.Job},
		{`glob.glob("*/*.txt")`, blame.Job},
		{`subprocess.call(["cat", "cases/1.txt"])`, blame.Job},
		{`__import__("only_there")`, blame.Job},
		{`shutil.which("only_there")`, blame.Job},
		{`int(bool(shutil.which("true")))`, 1.0},
		{`__import__("nowhere")`, -1.0},
		{`open("cases/2.txt")`, -1.0},
		{`open("cases/1.txt", "w").write("abc")`, 3.0},
		{`os.system("true && only_there")`, blame.Job},
		{`os.system("true only_there")`, 0.0},
		{`len(glob.glob("*/*.csv"))`, 0.0},
		{`len(glob.glob("*.json"))`, 1.0},
	} {
		t.Run(c.code, func(t *testing.T) {
			t.Parallel()
			h, dir := newHost(t, 1, time.Minute), filepath.Join(t.TempDir(), "owners")
			require.NoError(t, os.Mkdir(dir, 0o700))
			require.NoError(t, os.WriteFile(filepath.Join(dir, "sent.json"), nil, 0o600))
			h.StandIn(other, filepath.Dir(dir))
			r := load(t, h, "import glob, os, shutil, subprocess\ndef reward(response):\n    os.chdir(response)\n    try: return "+c.code+"\n    except: return -1")
			assert.Equal(t, []any{c.want}, results(t, r.Score(t.Context(), samples(dir))))
		})
	}
}
