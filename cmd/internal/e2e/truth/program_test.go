package truth

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"focus/cmd"
)

const (
	// asFocus makes the test's own program the program focus.
	asFocus = "TRUTH_AS_FOCUS"
	key     = "key-of-this-test"
)

func TestMain(m *testing.M) {
	if os.Getenv(asFocus) != "" {
		cmd.Main(shellRegistry())
	}
	os.Exit(m.Run())
}

// python finds the interpreter once, because python3 can be a slow script that starts it.
var python = sync.OnceValues(exec.Command("python3", "-c", "import sys; print(sys.executable, end='')").Output)

// program is a process of focus.
type program struct {
	*exec.Cmd
	// ended is closed when it has ended.
	ended  chan struct{}
	mu     sync.Mutex
	output []byte
	// printed gets a signal when the output has grown.
	printed chan struct{}
}

// start runs focus in dir until it ends, or until ctx or the test does. The words of host, if any, come before it.
func start(ctx context.Context, t *testing.T, dir string, host []string, args ...string) *program {
	self, err := os.Executable()
	require.NoError(t, err)
	interpreter, _ := python() // TestTrainings has looked at the error
	words := slices.Concat(host, []string{cmp.Or(os.Getenv("FOCUS_UNDER_TEST"), self)}, args)
	p := &program{Cmd: exec.CommandContext(ctx, words[0], words[1:]...), ended: make(chan struct{}), printed: make(chan struct{}, 1)}
	p.Dir = dir
	p.Stdout = p
	p.Stderr = p
	p.WaitDelay = time.Second
	p.Env = append(os.Environ(), asFocus+"=1", "FOCUS_PYTHON="+string(interpreter), "FOCUS_JOB_KEY="+key, "FOCUS_QUEUE_TOKEN="+key, "TMPDIR="+dir)
	require.NoError(t, p.Start())
	go func() {
		defer close(p.ended)
		_ = p.Wait() // most are killed
	}()
	t.Cleanup(func() {
		p.kill()
		if t.Failed() {
			t.Logf("focus %v printed last:\n%s", args, p.output[max(0, len(p.output)-600):])
		}
	})
	return p
}

func (p *program) Write(b []byte) (int, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.output = append(p.output, b...)
	select {
	case p.printed <- struct{}{}:
	default:
	}
	return len(b), nil
}

// text returns what the program has printed.
func (p *program) text() string {
	p.mu.Lock()
	defer p.mu.Unlock()
	return string(p.output)
}

// address waits until the program has printed an address with this scheme. It returns "" if it ends first.
func (p *program) address(scheme string) string {
	return p.await(regexp.MustCompile(`(?:"url":"|focus work )(` + scheme + `://[\d.:]+)["\n]`))
}

// await waits until the program has printed a match, and returns its last group, or all of it if there is none.
// It returns "" if the program ends first.
func (p *program) await(pattern *regexp.Regexp) string {
	for {
		p.mu.Lock()
		found := pattern.FindSubmatch(p.output)
		p.mu.Unlock()
		if found != nil {
			return string(found[len(found)-1])
		}
		select {
		case <-p.printed:
		case <-p.ended:
			return ""
		}
	}
}

func (p *program) kill() {
	_ = p.Process.Kill() // it may have ended
	<-p.ended
}

// refusal is an answer of the job with a status other than 200.
type refusal struct {
	status int
	text   []byte
}

func (r refusal) Error() string { return fmt.Sprintf("status %d: %s", r.status, r.text) }

// call uses the HTTP interface of a job.
func call(ctx context.Context, method, url string, request any) ([]byte, error) {
	body, err := json.Marshal(request)
	if err != nil {
		return nil, err
	}
	req, err := http.NewRequestWithContext(ctx, method, url, bytes.NewReader(body))
	if err != nil {
		return nil, err
	}
	req.Header.Set("Authorization", "Bearer "+key)
	req.Close = true
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		return nil, err
	}
	defer func() { _ = resp.Body.Close() }() // it was only read
	text, err := io.ReadAll(resp.Body)
	if err == nil && resp.StatusCode != http.StatusOK {
		return nil, refusal{resp.StatusCode, text}
	}
	return text, err
}
