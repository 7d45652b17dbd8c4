package python_test

import (
	"bufio"
	"encoding/json"
	"maps"
	"os"
	"os/exec"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"

	"focus/internal/testkit/slowtest"
)

// object is a frame of wire.md, or a part of one.
type object = map[string]any

// worker is a running focus_worker.
type worker struct {
	t       *testing.T
	process *os.Process
	write   *json.Encoder
	read    *bufio.Scanner
	frames  int
}

// answer is what the worker wrote for one frame.
type answer struct {
	ID  int             `json:"id"`
	OK  json.RawMessage `json:"ok"`
	Err struct{ Kind, Type, Message, Trace, Line string }
}

func startWorker(t *testing.T, interpreter string) *worker {
	t.Helper()
	if interpreter == "python3" {
		slowtest.NeedPython(t)
	}
	cmd := exec.Command(interpreter, "-B", "-c", "from focus_worker.wire import main; main()")
	cmd.Env = append(os.Environ(), "PYTHONHASHSEED=0", "PYTHONPATH=../../python")
	in, err := cmd.StdinPipe()
	require.NoError(t, err)
	out, err := cmd.StdoutPipe()
	require.NoError(t, err)
	log := &strings.Builder{}
	cmd.Stderr = log
	require.NoError(t, cmd.Start())
	t.Cleanup(func() {
		_ = in.Close()
		if err := cmd.Wait(); err != nil {
			t.Errorf("the worker ended with %v", err)
		}
		if t.Failed() {
			t.Log(log)
		}
	})
	lines := bufio.NewScanner(out)
	lines.Buffer(nil, 1<<26)
	return &worker{t: t, process: cmd.Process, write: json.NewEncoder(in), read: lines}
}

// send writes a frame and returns its id.
func (w *worker) send(op string, fields object) int {
	w.t.Helper()
	w.frames++
	frame := object{"id": w.frames, "op": op, "limit": 60}
	maps.Copy(frame, fields)
	require.NoError(w.t, w.write.Encode(frame))
	return w.frames
}

func (w *worker) receive() answer {
	w.t.Helper()
	require.True(w.t, w.read.Scan(), "the worker answered nothing more: %v", w.read.Err())
	var a answer
	require.NoError(w.t, json.Unmarshal(w.read.Bytes(), &a), "%s", w.read.Bytes())
	if a.ID == 0 { // a sign of life
		return w.receive()
	}
	return a
}

func (w *worker) ask(op string, fields object) answer {
	w.t.Helper()
	id := w.send(op, fields)
	a := w.receive()
	require.Equal(w.t, id, a.ID)
	return a
}

// ok asks and returns the result, which must be no error.
func (w *worker) ok(op string, fields object) object {
	w.t.Helper()
	a := w.ask(op, fields)
	require.Empty(w.t, a.Err, "%s %v", op, fields)
	var result object
	require.NoError(w.t, json.Unmarshal(a.OK, &result))
	return result
}

// interrupt signals until the worker has answered: the first signal may come before the time of the call is over.
func (w *worker) interrupt() answer {
	w.t.Helper()
	answers := make(chan answer, 1)
	var ended atomic.Bool
	go func() {
		defer ended.Store(true)
		defer close(answers)
		answers <- w.receive()
	}()
	slowtest.WaitUntil(w.t, "the worker has answered", func() bool {
		require.NoError(w.t, w.process.Signal(sigusr1))
		return ended.Load()
	})
	return <-answers
}

// interruptAfter interrupts a call once it has made a path. Only a signal ends code that blocks, so the
// call reaches that line however short its limit is.
func (w *worker) interruptAfter(path string) answer {
	w.t.Helper()
	slowtest.WaitUntil(w.t, "the call has made "+path, func() bool {
		_, err := os.Stat(path)
		return err == nil
	})
	return w.interrupt()
}

// reply is a sample with one message of the model.
func reply(text string, row object) object {
	return object{
		"prompt":     []object{{"role": "user", "content": "2+2?"}},
		"completion": []object{{"role": "assistant", "content": text}},
		"text":       text, "prompt_ids": []int{9}, "ids": []int{1, 2}, "row": row, "truth": row["answer"], "seed": 7,
	}
}
