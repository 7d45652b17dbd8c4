package tinylm

import "math"

// span is a run of consecutive ids of one sequence that are computed in one pass.
type span struct {
	seq *kvCache
	ids []int32
}

// row is one position of a sequence.
type row struct {
	seq *kvCache
	pos int
}

// scratch is the working memory of a forward pass. It grows when a larger pass needs it.
type scratch struct {
	x, h, qkv, att, ff, act []float32
	q, scores, sums, mix    []float32
	logits                  []float32
	rows                    []row
}

func grow(buf *[]float32, n int) []float32 {
	if cap(*buf) < n {
		*buf = make([]float32, n)
	}
	*buf = (*buf)[:n]
	return *buf
}

// forward runs the spans through the model and extends their caches. The values of a position depend only on its own
// sequence (see tile), not on the other spans, and not on how the sequence is cut into spans. A sequence may be in one
// span only.
func (m *Model) forward(s *scratch, spans []span) {
	s.rows = s.rows[:0]
	for _, sp := range spans {
		sp.seq.claim(&m.Config, sp.seq.n+len(sp.ids))
		for range sp.ids {
			s.rows = append(s.rows, row{sp.seq, sp.seq.n})
			sp.seq.n++
		}
	}
	width := stride(m.Hidden)
	x, h := grow(&s.x, len(s.rows)*width), grow(&s.h, len(s.rows)*width)
	at := x
	for _, sp := range spans {
		for _, id := range sp.ids {
			m.embed.row(at, int(id))
			multiply(at[:m.Hidden], m.multipliers.Embedding)
			at = at[width:]
		}
	}
	for i := range m.layers {
		m.attention(s, i, x, h)
		m.mlp(s, &m.layers[i], x, h)
	}
	for i, r := range s.rows {
		copy(r.hidden(m.Hidden), x[i*width:])
	}
}

// hidden returns the memory for the row's last hidden state.
func (r row) hidden(n int) []float32 {
	return r.seq.blocks[r.pos/blockLen].hidden[r.pos%blockLen*n:][:n]
}

// predict returns the logits of computed positions. Rows of the result are stride(Vocab) apart. The result is valid
// until the next call with the same scratch.
func (m *Model) predict(s *scratch, rows []row) []float32 {
	h := grow(&s.h, len(rows)*stride(m.Hidden))
	for i, r := range rows {
		normed := h[i*stride(m.Hidden):][:m.Hidden]
		rmsNorm(normed, r.hidden(m.Hidden), m.norm, m.NormEps)
		multiply(normed, 1/m.multipliers.Logits)
	}
	logits := grow(&s.logits, len(rows)*stride(m.Vocab))
	m.head.times(logits, h, len(rows))
	return logits
}

// attention adds a layer's attention output to x. It overwrites h, which is as long as x.
func (m *Model) attention(s *scratch, li int, x, h []float32) {
	l, n := &m.layers[li], len(s.rows)
	q, kv := m.Heads*m.HeadDim, m.KVHeads*m.HeadDim
	m.normRows(h, x, l.inNorm)
	width := stride(q + 2*kv)
	qkv := grow(&s.qkv, n*width)
	l.qkv.times(qkv, h, n)
	for i, r := range s.rows {
		vec := qkv[i*width:]
		m.rotate(vec[:q], l.qNorm, r.pos)
		m.rotate(vec[q:q+kv], l.kNorm, r.pos)
		m.store(r, li, vec[q:q+kv], vec[q+kv:])
	}
	// Store all keys first, because later positions of a span read those of earlier ones.
	att := grow(&s.att, n*stride(q))
	for i := 0; i < n; {
		r, end := s.rows[i], i+1
		for end < n && s.rows[end].seq == r.seq && s.rows[end].pos/blockLen == r.pos/blockLen {
			end++
		}
		m.attend(s, li, s.rows[i:end], att[i*stride(q):], qkv[i*width:], width)
		i = end
	}
	l.out.times(h, att, n)
	m.addResidual(x, h)
}

// normRows sets each row of h to the norm of the same row of x. Rows are stride(Hidden) long.
func (m *Model) normRows(h, x, gain []float32) {
	for at := 0; at < len(x); at += stride(m.Hidden) {
		rmsNorm(h[at:], x[at:], gain, m.NormEps)
	}
}

// rotate applies QK-norm (if the family has it) and RoPE to each head of vec.
func (m *Model) rotate(vec, gain []float32, pos int) {
	half := m.HeadDim / 2
	table := m.rope[pos*half*2 : (pos+1)*half*2]
	for ; len(vec) > 0; vec = vec[m.HeadDim:] {
		if gain != nil {
			rmsNorm(vec, vec, gain, m.NormEps)
		}
		a, b := vec[:half], vec[half:2*half]
		for i := range a {
			cos, sin := table[2*i], table[2*i+1]
			u, v := a[i], b[i]
			a[i] = float32(u*cos) - float32(v*sin)
			b[i] = float32(v*cos) + float32(u*sin)
		}
	}
}

// store writes a position's keys and values to its block.
func (m *Model) store(r row, li int, k, v []float32) {
	b, slot, dim := r.seq.blocks[r.pos/blockLen], r.pos%blockLen, m.HeadDim
	for head := li * m.KVHeads; head < (li+1)*m.KVHeads; head++ {
		for d, keys := 0, b.k[head*dim:]; d < dim; d++ {
			keys[d][slot] = k[d]
		}
		values := b.v[head*padded(dim):]
		for d := 0; d < dim; d += lanes {
			copy(values[d+slot][:], v[d:dim])
		}
		k, v = k[dim:], v[dim:]
	}
}

// attend sets out to the attention of neighbouring positions, each over itself and all before it. They are in one
// block and go through the blocks before it together. Their queries begin the rows of qkv, which are width apart.
func (m *Model) attend(s *scratch, li int, rows []row, out, qkv []float32, width int) {
	group, dim, first := m.Heads/m.KVHeads, m.HeadDim, rows[0].pos
	n, wide, long := len(rows)*group, padded(dim), padded(first+1)
	q, scores, mix := grow(&s.q, n*dim), grow(&s.scores, n*long), grow(&s.mix, n*wide)
	sums := grow(&s.sums, n)
	blocks := rows[0].seq.blocks[:long/blockLen]
	last := len(blocks) - 1
	for kvHead := range m.KVHeads {
		head, at := li*m.KVHeads+kvHead, kvHead*group*dim
		for i := range rows {
			copy(q[i*group*dim:], qkv[i*width+at:][:group*dim])
		}
		clear(scores)
		for i, b := range blocks {
			next := blocks[0].v[head*wide:]
			if i < last {
				next = blocks[i+1].k[head*dim:]
			}
			m.arithmetic.tile(scores[i*blockLen:], long, b.k[head*dim:][:dim], next, q, dim, n)
		}
		for t := range n {
			sc := scores[t*long : (t+1)*long]
			for i := first + t/group + 1; i < long; i++ {
				sc[i] = float32(math.Inf(-1)) // a later position, or none yet
			}
			sums[t] = softmax(sc, m.multipliers.Attention)
		}
		clear(mix)
		for i, b := range blocks[:last] {
			values, next := b.v[head*wide:], blocks[i+1].v[head*wide:]
			for d := 0; d < wide; d += lanes {
				m.arithmetic.tile(mix[d:], wide, values[d:][:blockLen], next[d:], scores[i*blockLen:], long, n)
			}
		}
		for i, r := range rows {
			t := i * group
			for d := 0; d < wide; d += lanes {
				values := blocks[last].v[head*wide+d:][:r.pos%blockLen+1]
				m.arithmetic.tile(mix[t*wide+d:], wide, values, values, scores[t*long+last*blockLen:], long, group)
			}
		}
		for t := range n {
			to := out[t/group*stride(m.Heads*dim)+at+t%group*dim:][:dim]
			for i, v := range mix[t*wide:][:dim] {
				to[i] = v / sums[t]
			}
		}
	}
}

// mlp adds a layer's gated MLP output to x. It overwrites h, which is as long as x.
func (m *Model) mlp(s *scratch, l *layer, x, h []float32) {
	n := len(s.rows)
	m.normRows(h, x, l.postNorm)
	width := stride(2 * m.FF)
	ff := grow(&s.ff, n*width)
	l.gateUp.times(ff, h, n)
	act := grow(&s.act, n*stride(m.FF))
	for i := range n {
		gate(act[i*stride(m.FF):][:m.FF], ff[i*width:], ff[i*width+m.FF:])
	}
	l.down.times(h, act, n)
	m.addResidual(x, h)
}

func (m *Model) addResidual(x, h []float32) {
	by := m.multipliers.Residual
	h = h[:len(x)]
	for i := range x {
		x[i] += float32(h[i] * by)
	}
}

func multiply(x []float32, by float32) {
	for i := range x {
		x[i] *= by
	}
}
