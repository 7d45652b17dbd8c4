package fake

import (
	"bytes"
	"strconv"

	"focus/rollout"
)

// entry is one position of logprobs.
type entry struct {
	id      rollout.TokenID
	logprob float32
	// literal replaces the logprob if not empty.
	literal string
	// index is the place of a sampled id in the reply.
	index int
}

// entries calls yield for each position with a logprob: first those of the
// prompt, if it is echoed, and then the sampled ids.
func (a *answer) entries(yield func(entry)) {
	if a.req.Echo {
		l := a.reply.start
		for i, id := range a.prompt {
			e := entry{id: id, literal: "null"}
			if i > 0 {
				e = entry{id: id, logprob: l.logprob(id)}
			}
			yield(e)
			l.see(id)
		}
		if a.req.Wanted == 0 {
			return
		}
	}
	n := len(a.reply.Logprobs)
	if n == 0 {
		return
	}
	for i := range n + a.extraLogprob {
		k := min(i, n-1)
		e := entry{id: a.reply.Tokens[k], logprob: a.reply.Logprobs[k], index: k}
		if k == n-1 {
			e.literal = a.lastLogprob
		}
		yield(e)
	}
}

// appendValue appends the logprob of e. It keeps the text of the last one,
// because [Steady] often repeats it.
func (a *answer) appendValue(b []byte, e entry) []byte {
	if e.literal != "" {
		return append(b, e.literal...)
	}
	if a.zeroLogprobs {
		return append(b, "0.0"...)
	}
	if p := a.reply.printed; p != nil {
		if text := p.text(e.logprob); text != nil {
			return append(b, text...)
		}
	}
	if len(a.memoText) == 0 || e.logprob != a.memo {
		a.memo, a.memoText = e.logprob, appendFloat(a.memoText[:0], e.logprob)
	}
	return append(b, a.memoText...)
}

func appendFloat(b []byte, v float32) []byte {
	return strconv.AppendFloat(b, float64(v), 'g', -1, 32)
}

// appendName appends the string for an id.
func (a *answer) appendName(b []byte, id rollout.TokenID) []byte {
	if a.req.IDStrings {
		b = append(b, `"token_id:`...)
	} else {
		b = append(b, `"t`...)
	}
	return append(strconv.AppendInt(b, int64(id), 10), '"')
}

// lists has buffers for the lists of logprobs, which are written in one pass.
type lists struct{ values, names, tops []byte }

// appendLogprobs appends the four lists of logprobs.
func (a *answer) appendLogprobs(b []byte) []byte {
	if a.noLogprobs {
		return append(b, `null`...)
	}
	values, names, tops := a.lists.values[:0], a.lists.names[:0], a.lists.tops[:0]
	b = append(b, `{"text_offset":[`...)
	offset := 0
	a.entries(func(e entry) {
		b = append(strconv.AppendInt(b, int64(offset), 10), ',')
		value, name := len(values), len(names)
		values, names = a.appendValue(values, e), a.appendName(names, e.id)
		offset += len(names) - name - len(`""`)
		if e.literal == "null" {
			tops = append(tops, `null,`...)
		} else {
			tops = append(append(append(tops, '{'), names[name:]...), ':')
			tops = append(a.appendOthers(append(tops, values[value:]...), e.index, `,"token_id:%d":%v`), '}', ',')
		}
		values, names = append(values, ','), append(names, ',')
	})
	*a.lists = lists{values, names, tops}
	b = append(append(withoutComma(b), `],"token_logprobs":[`...), values...)
	b = append(append(withoutComma(b), `],"tokens":[`...), names...)
	b = append(append(withoutComma(b), `],"top_logprobs":[`...), tops...)
	return append(withoutComma(b), `]}`...)
}

func withoutComma(b []byte) []byte { return bytes.TrimSuffix(b, []byte(",")) }

// appendPromptLogprobs appends the logprobs of the prompt.
func (a *answer) appendPromptLogprobs(b []byte) []byte {
	if a.req.PromptLogprobs < 0 {
		return append(b, `null`...)
	}
	l := a.reply.start
	b = append(b, '[')
	for i, id := range a.prompt {
		if i == 0 {
			b = append(b, `null`...)
		} else {
			b = strconv.AppendInt(append(b, `,{"`...), int64(id), 10)
			b = a.appendValue(append(b, `":{"logprob":`...), entry{logprob: l.logprob(id)})
			b = append(b, `,"rank":1,"decoded_token":""}}`...)
		}
		l.see(id)
	}
	return append(b, ']')
}
