package harbor

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"embed"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"time"

	"focus/internal/fault/blame"
	"focus/internal/fault/notice"
	"focus/internal/fault/secret"
	"focus/internal/sandbox/internal/wire"
)

//go:embed bridge.py focus_harbor_ending.py
var pythonFiles embed.FS

// Config names an environment of Harbor.
type Config struct {
	// Type is a name such as daytona, or a class as module:Class.
	Type string
	// Args are its options. They can be secrets.
	Args map[string]any
	// Python is the interpreter that has Harbor. Default: FOCUS_PYTHON, or python3.
	Python string
}

// Place says where a [Provider] keeps its files.
type Place struct {
	// Records is a folder that outlives the job. Jobs can share it.
	Records string
	// Scratch is a folder of this job.
	Scratch string
	// Warnings gets a warning for each sandbox that may still run. It can be nil.
	Warnings *notice.Channel
}

// bridge is the Python process.
type bridge struct {
	Config
	Place
	// folder is its own in Records.
	folder  string
	process *exec.Cmd
	client  *wire.Client
	secrets *secret.Set
}

// pipes is the stream to the bridge.
type pipes struct {
	io.WriteCloser
	io.Reader
}

// startBridge returns when Harbor has accepted the options and keys, and the sandboxes of killed jobs are ended.
func startBridge(ctx context.Context, c Config, place Place) (*bridge, error) {
	options, err := json.Marshal(c.Args)
	if err != nil {
		return nil, fmt.Errorf("args: %w", err)
	}
	masked, found := secret.Redact(options)
	b := &bridge{Config: c, Place: place, secrets: secret.Of(secret.With(ctx, append(found.Values, secret.OfEnviron()...)...))}
	b.Python = cmp.Or(c.Python, os.Getenv("FOCUS_PYTHON"), "python3")
	var stderr lockedBuffer
	if err := b.run(&stderr); err != nil {
		return nil, fmt.Errorf("start %s: %w. Set python.interpreter to a Python that has Harbor", b.Python, err)
	}
	var opened struct {
		Folder string
		Notes  []string
	}
	request := map[string]any{"Type": c.Type, "Args": c.Args, "Records": place.Records, "Options": fmt.Sprintf("%.8x", sha256.Sum256(masked))}
	if _, err := b.client.Call(ctx, "open", request, nil, &opened); err != nil {
		_ = b.process.Process.Kill() // it has no sandbox yet
		b.wait()
		if errors.Is(err, wire.ErrClosed) {
			return nil, fmt.Errorf("%s cannot load Harbor (%s). Run `pip install 'harbor%s'` with Python 3.12 or newer, and name that in python.interpreter. focus is tested with Harbor 0.32",
				b.Python, b.secrets.Scrub(stderr.lastLine()), extraOf(c.Type))
		}
		return nil, cmp.Or(ctx.Err(), errors.New(b.secrets.Scrub(strings.TrimPrefix(err.Error(), "SystemExit: "))))
	}
	b.folder = opened.Folder
	b.warn(notice.SandboxLeft, opened.Notes...)
	return b, nil
}

// extraOf returns the extra of pip for an environment.
func extraOf(name string) string {
	if strings.Contains(name, ":") || name == "docker" || name == "podman" {
		return ""
	}
	// The environments daytona-v0 and daytona-v2 have the extra daytona.
	return "[" + strings.TrimSuffix(strings.TrimSuffix(name, "-v0"), "-v2") + "]"
}

func (b *bridge) run(stderr io.Writer) error {
	dir, err := os.MkdirTemp(b.Scratch, "bridge")
	if err != nil {
		return err
	}
	if err := os.CopyFS(dir, pythonFiles); err != nil {
		return err
	}
	p := exec.Command(b.Python, filepath.Join(dir, "bridge.py"))
	p.Env = append(os.Environ(), "HARBOR_TELEMETRY=off", "DO_NOT_TRACK=1")
	p.Stderr = stderr
	p.WaitDelay = time.Second
	p.SysProcAttr = &syscall.SysProcAttr{Setpgid: true} // Ctrl-C is for the job, which lets its rollouts end
	input, err := p.StdinPipe()
	if err != nil {
		return err
	}
	output, err := p.StdoutPipe()
	if err != nil {
		return errors.Join(err, input.Close())
	}
	if err := p.Start(); err != nil {
		return err
	}
	b.process = p
	b.client = wire.NewClient(pipes{input, output})
	return nil
}

func (b *bridge) wait() {
	b.client.Close()
	_ = b.process.Wait() // its answers have said all
}

func (b *bridge) warn(code notice.Code, notes ...string) {
	for _, note := range notes {
		b.Warnings.WarnEach(code, "sandbox.harbor: "+b.secrets.Scrub(note))
	}
}

// errNoBridge stops the job, because all sandboxes are lost with the bridge.
var errNoBridge = errors.New("the Python process with Harbor has ended, as when the host has no memory left")

// call asks the bridge. It returns no error of package wire, which a caller would take for one inside the sandbox.
func (b *bridge) call(ctx context.Context, op string, request, result any) error {
	_, err := b.client.Call(ctx, op, request, nil, result)
	if raised, ok := errors.AsType[*wire.Error](err); ok {
		return newFailure(raised.Kind, b.secrets.Scrub(raised.Text))
	}
	if errors.Is(err, wire.ErrClosed) {
		return ofProvider(blame.Job, errNoBridge)
	}
	return err
}

// close ends all sandboxes, and the process.
func (b *bridge) close() error {
	var notes []string
	err := b.call(context.Background(), "close", struct{}{}, &notes)
	b.warn(notice.SandboxLeft, notes...)
	b.wait()
	return err
}

// lockedBuffer keeps what the bridge prints before it has opened. Later it prints nothing.
type lockedBuffer struct {
	mu   sync.Mutex
	text []byte
}

func (l *lockedBuffer) Write(b []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.text = append(l.text, b...)
	return len(b), nil
}

func (l *lockedBuffer) lastLine() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	text := bytes.TrimSpace(l.text)
	return string(text[bytes.LastIndexByte(text, '\n')+1:])
}
