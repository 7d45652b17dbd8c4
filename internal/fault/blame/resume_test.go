package blame

import (
	"errors"
	"fmt"
	"io"
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestResumeAfter(t *testing.T) {
	for _, c := range []struct {
		verdict Verdict
		text    string
		want    Resume
	}{
		{Outage, "score.py:2: ConnectionError: down", ResumeHelps},
		{Outage, "score.py:2: TypeError: raised while an outage was handled", ResumeHelps},
		{Gone, "status 503", ResumeHelps},
		{Job, "score.py:2: ModuleNotFoundError: No module named 'sympy'", ResumeAfterFix},
		{Refused, "status 400", ResumeAfterFix},
		{Policy, "score.py:2: NameError: name 'typo' is not defined", ResumeCannotHelp},
		{Infrastructure, "reset: env.py:3: AttributeError: 'dict' object has no attribute 'fetch'", ResumeUnknown},
		{Infrastructure, "reset: env.py:3: NameError: name 'typo' is not defined", ResumeCannotHelp},
		{Infrastructure, "the program ended before its first request: exit code 1: NameError: name 'typo' is not defined", ResumeCannotHelp},
		{Infrastructure, "exit status 1; it wrote last:\nTraceback:\nNameError: name 'typo' is not defined\n", ResumeCannotHelp},
		{Infrastructure, "signal: killed; it wrote last:\nNameError: name 'x' is not defined", ResumeUnknown},
		{Policy, "score.py:2: Busy: reply.py:1: NameError: name 'x' is not defined", ResumeUnknown},
		{Policy, "score.py:2: AttributeError: 'NoneType' object has no attribute 'json'", ResumeUnknown},
		{Policy, "score.py:2: RuntimeError: busy\nTraceback: NameError: only handled", ResumeUnknown},
		{Policy, "score.py: took over 10s", ResumeUnknown},
		{Infrastructure, "status 500", ResumeUnknown},
		{Neighbour, "the host has no memory left", ResumeUnknown},
	} {
		err := fmt.Errorf("gave up: %w", Failure(c.verdict, "cause", errors.New(c.text)))
		assert.Equal(t, c.want, ResumeAfter(err), "%s: %s", c.verdict, c.text)
	}
	assert.Equal(t, ResumeUnknown, ResumeAfter(io.EOF))
}
