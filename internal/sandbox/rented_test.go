package sandbox_test

import (
	"bufio"
	"bytes"
	"fmt"
	"io"
	"io/fs"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"focus/internal/sandbox"
	"focus/internal/sandbox/sandboxtest"
)

// The expected values of this file are the answers of focus's own sandboxes.

// rentedHost returns a host with the provider of testdata/rented, and the folder of that.
func rentedHost(t *testing.T, options map[string]any) (*sandbox.Host, string) {
	python := os.Getenv("FOCUS_HARBOR_PYTHON")
	if python == "" {
		t.Skip("set FOCUS_HARBOR_PYTHON to a Python with .ci/pins/harbor.txt")
	}
	sandboxtest.Need(t)
	module, err := filepath.Abs("testdata/rented")
	require.NoError(t, err)
	t.Setenv("PYTHONPATH", module)
	t.Setenv("PYTHONDONTWRITEBYTECODE", "1")
	t.Setenv("PROVIDER_API_KEY", "right")
	folder := t.TempDir()
	options["folder"] = folder
	h, err := sandbox.New(t.Context(), sandbox.Config{Dir: t.TempDir(), Harbor: &sandbox.HarborConfig{Type: "provider:Provider", Args: options, Python: python}})
	require.NoError(t, err)
	t.Cleanup(func() {
		require.NoError(t, h.Close())
		left, _ := filepath.Glob(folder + "/focus-*")
		require.Empty(t, left)
	})
	return h, folder
}

// inBoth requires that a test sees the same in a rented sandbox as in one of focus.
func inBoth(t *testing.T, own, rented *sandbox.Host, test func(*sandbox.Box) []any) {
	var seen [2][]any
	for i, h := range []*sandbox.Host{own, rented} {
		b := open(t, h, sandbox.Spec{})
		seen[i] = test(b)
		b.Close()
	}
	require.Equal(t, seen[0], seen[1])
}

func TestARentedShellAnswersLikeOurs(t *testing.T) {
	// Some calls fail after their effect. A command that then ran twice would change the answers.
	rented, _ := rentedHost(t, map[string]any{"flaky": 0.06})
	own := sandboxtest.Host(t)
	for _, c := range []struct {
		name     string
		commands []string
	}{
		{"the state", []string{`mkdir "a b"; cd "a b"; x=1; export y=2; f() { echo f$x; }; alias l=pwd; umask; false`, `echo $?; f; l; printenv y; unset HOME`, `echo "[$HOME]" $SHLVL; echo x >>n`, `cat n`}},
		{"codes that a provider has too", []string{`exit 124`, `exit 137`, `kill -9 $$`, `missing`, `echo 429 Too Many Requests; exit 255`, `echo focus-1 ok 0; echo focus-9 pending`}},
		{"binary and long output", []string{`printf '\0\1\177\377\r\n%%\\'`, `seq 200000`, `head -c 30000000 /dev/zero; echo end`, `echo a; echo b >/dev/stderr; echo c >/dev/stdout`, "echo '" + strings.Repeat("\x01'\\''é", 30000) + "' | sha256sum"}},
		{"jobs", []string{`sleep 100 & a=$!`, `sleep 101 &`, `jobs; [ $! != $a ]`, `kill %1; wait $a 2>/dev/null`, `jobs`, `mkfifo p; (read <p; echo late; exit 5) &`, `echo >p; wait $!`, `exit 3`, `pgrep -fc 'sleep 101$'`}},
		{"a time limit spares earlier jobs", []string{`sleep 100 & echo $! >pid`, `echo before; sleep 102 & sleep 103`, `kill -0 $(<pid); pgrep -fc 'sleep 10[23]'`, `while :; do :; done`}},
		{"signals", []string{`bash -c 'kill -INT $$; echo ignored'`, `yes | head -1`, `pgrep -fc server.py`}},
		{"programs that are gone", []string{`rm /usr/bin/{cat,base64,head,stat} 2>/dev/null; PATH=/none`, `echo still`}},
		{"all processes are killed", []string{`echo x >>n; kill -9 -1 $$ 2>/dev/null`, `cat n`}},
	} {
		t.Run(c.name, func(t *testing.T) {
			inBoth(t, own, rented, func(b *sandbox.Box) (seen []any) {
				for _, command := range c.commands {
					limit := time.Minute
					if strings.HasSuffix(command, "103") || strings.HasPrefix(command, "while") {
						limit = 500 * time.Millisecond
					}
					r, err := b.Shell(t.Context(), command, limit, 1000)
					require.NoError(t, err, command)
					busy, err := b.Busy(t.Context())
					require.NoError(t, err)
					seen = append(seen, fmt.Sprintf("%.40s: %q %d %s %d %t", command, r.Output, r.Code, r.Limit, r.Omitted, busy))
				}
				return seen
			})
		})
	}
}

func TestRentedFilesAreLikeOurs(t *testing.T) {
	rented, _ := rentedHost(t, map[string]any{})
	large := make([]byte, 3<<20)
	_, _ = rand.NewChaCha8([32]byte{}).Read(large) // it never fails
	inBoth(t, sandboxtest.Host(t), rented, func(b *sandbox.Box) (seen []any) {
		ctx := t.Context()
		sh(t, b, `mkdir -p d/old/x; mkfifo pipe; ln -s /app/d link; echo kept >target; ln -s target replaced`)
		require.NoError(t, b.Put(ctx, "/app/d/old", 0o750, []byte("-n %s\\n\x00'")))
		require.NoError(t, b.Put(ctx, "/app/replaced", 0o644, nil))
		require.NoError(t, b.Put(ctx, "/app/d/new/.a [b]*\n\\", 0o600, large))
		require.NoError(t, b.Put(ctx, "/app/d/open", fs.ModeDir|0o777, nil))
		require.NoError(t, b.Put(ctx, "/app/d/up", fs.ModeSymlink, []byte("../target")))
		require.NoError(t, b.Move(ctx, "/app/target", "/app/e/moved"))
		for _, name := range []string{"d/old", "d/new/.a [b]*\n\\", "e/moved", "replaced", "pipe", "d", "missing"} {
			content, err := b.Get(ctx, "/app/"+name, 4<<20)
			seen = append(seen, name, len(content), bytes.Equal(content, large), string(content[:min(20, len(content))]), err == nil)
			if err != nil {
				require.ErrorIs(t, err, sandbox.ErrNotExist)
			}
		}
		_, err := b.Get(ctx, "/app/d/old", 3)
		require.ErrorIs(t, err, sandbox.ErrTooLarge)
		patterns := []sandbox.Pattern{{Glob: "/app/d/[n-o]l?", Program: true}, {Glob: "/app/link/u*"}, {Glob: "/app/d/new/" + sandbox.QuotePattern(".a [b]*") + "*"}, {Glob: "/app/*"}, {Glob: "/none"}}
		entries, err := b.List(ctx, patterns, time.Unix(0, 0))
		require.NoError(t, err)
		require.NoError(t, b.RemoveEach(ctx, []string{"/app/d", "/app/none", "/app/link"}))
		_, err = b.Run(ctx, sandbox.Cmd{Args: []string{"no-such-program"}})
		require.ErrorIs(t, err, sandbox.ErrRefused)
		return append(seen, entries, sh(t, b, "ls"))
	})
}

func TestTalkingToARentedProcess(t *testing.T) {
	// The latency of all questions together is several times the limit.
	rented, _ := rentedHost(t, map[string]any{"latency": 0.25})
	inBoth(t, sandboxtest.Host(t), rented, func(b *sandbox.Box) (seen []any) {
		ctx := t.Context()
		const script = `while read -r line; do [[ $line != hang ]] || sleep 100; echo "$line $line"; echo note >&2; done; exit 3`
		for _, last := range []string{"end", "hang"} {
			p, err := b.Start(ctx, sandbox.Cmd{Args: []string{"bash", "-c", script}, Time: time.Second})
			require.NoError(t, err)
			lines := bufio.NewReader(p)
			for _, question := range []string{"a", "b", strings.Repeat("c", 100_000), "d", "e", last} {
				_, err := io.WriteString(p, question+"\n")
				require.NoError(t, err)
				line, err := lines.ReadString('\n')
				seen = append(seen, len(line), err)
			}
			require.NoError(t, p.Close())
			r, err := p.Wait()
			require.NoError(t, err)
			seen = append(seen, r.Code, r.Limit, string(r.Output))
		}
		sh(t, b, "env -i setsid sleep 100 &")
		require.NoError(t, b.KillAll(ctx))
		busy, err := b.Busy(ctx)
		return append(seen, busy, err)
	})
}

func TestARentedSandboxThatIsBrokenGivesNoResult(t *testing.T) {
	rented, _ := rentedHost(t, map[string]any{})
	b := open(t, rented, sandbox.Spec{})
	sh(t, b, "rm /usr/bin/bash")
	_, err := b.Shell(t.Context(), "true", 0, 0)
	assert.ErrorIs(t, err, sandbox.ErrRentedLost)
	assert.NotErrorIs(t, err, sandbox.ErrRefused)
	assert.NotErrorIs(t, err, sandbox.ErrEnded)
}
