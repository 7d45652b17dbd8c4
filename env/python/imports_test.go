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

func TestMultiprocessing(t *testing.T) {
	slowtest.Mark(t)
	t.Parallel()
	h := newHost(t, 1, time.Minute)
	for range 2 { // the second file of the same name gets another module name
		r := load(t, h, `import multiprocessing
def _child(): raise SystemExit(7)
def reward(response):
    child = multiprocessing.get_context(response).Process(target=_child)
    child.start()
    child.join()
    return child.exitcode
`)
		assert.Equal(t, []any{7.0, 7.0, 7.0}, results(t, r.Score(t.Context(), samples("spawn", "forkserver", "fork"))))
	}
}

func TestOneVersionOfTheCode(t *testing.T) {
	slowtest.Mark(t)
	t.Parallel()
	for _, c := range []struct {
		name, edited, code string
		want               any
	}{
		{"nothing is imported again", "early.py", "return early.VALUE", 1.0},
		{"another file", "late.py", "import early as again; return again.VALUE", 1.0},
		{"a new worker", "score.py", "os._exit(1)", blame.Job},
		{"a helper in a new worker", "early.py", "os._exit(1)", blame.Job},
		{"a late import", "late.py", "import late", blame.Job},
		{"a computed name", "late.py", "__import__('late')", blame.Job},
		{"a child", "early.py", "multiprocessing.get_context('spawn').Process().start()", blame.Job},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			path := file(t, "score.py", "import early, multiprocessing, os\ndef reward(response):\n    try: "+c.code+"\n    except: pass\n    return 0")
			write := func(name, text string) {
				require.NoError(t, os.WriteFile(filepath.Join(filepath.Dir(path), name), []byte(text), 0o600))
			}
			write("early.py", "VALUE = 1")
			write("late.py", "VALUE = 1")
			h := newHost(t, 1, time.Minute)
			r := loadWith(t, h, RewardConfig{Path: path})
			assert.Equal(t, c.code == "import late", h.Files()["late.py"] != "")
			write(c.edited, "VALUE = 100")
			got := r.Score(t.Context(), samples("4"))
			require.Equal(t, []any{c.want}, results(t, got))
			if c.want == blame.Job {
				assert.Contains(t, got[0].Failure.Detail, c.edited+" has changed")
			}
		})
	}
}
