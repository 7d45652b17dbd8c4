package tinylm

import (
	"encoding/binary"
	"math"
)

// matrix is a matrix of rows × n that is stored in panels; see the package documentation. Missing rows of the last
// panel are zero.
type matrix struct {
	form
	rows, n int
	panels  panel // all panels of the matrix in order, each with n elements
}

func newMatrix(f form, rows, n int) matrix {
	count := (rows + f.width() - 1) / f.width()
	return matrix{form: f, rows: rows, n: n, panels: make(panel, count*n)}
}

// place returns the panel that holds row r of the matrix, and the row's lane within that panel.
func (m *matrix) place(r int) (panel, int) {
	return m.panels[r/m.width()*m.n:][:m.n], r % m.width()
}

// row copies row r to dst.
func (m *matrix) row(dst []float32, r int) {
	w, lane := m.place(r)
	for k := range w {
		dst[k] = m.at(&w[k], lane)
	}
}

// setRow sets a row of a matrix that is stored as float32, and not as pairs of bfloat16.
func (m *matrix) setRow(r int, values []float32) {
	w, lane := m.place(r)
	for k, v := range values {
		w[k][lane] = v
	}
}

// setPanel fills the panel that holds row r, in a matrix that is stored as pairs of bfloat16. raw has the panel's rows
// in little-endian bfloat16.
func (m *matrix) setPanel(r int, raw []byte) {
	w, _ := m.place(r)
	rowBytes := 2 * m.n
	raw = append(raw, make([]byte, m.width()*rowBytes-len(raw))...)
	for lane := range lanes {
		low, high := raw[lane*rowBytes:][:rowBytes], raw[(lanes+lane)*rowBytes:][:rowBytes]
		for k := range w {
			a, b := binary.LittleEndian.Uint16(low[2*k:2*k+2]), binary.LittleEndian.Uint16(high[2*k:2*k+2])
			w[k][lane] = math.Float32frombits(uint32(a) | uint32(b)<<16)
		}
	}
}

// stride returns the distance in memory between the vectors of two tokens, if each vector has n elements. It has room
// for whole panels. It is an odd number of cache lines, because addresses that are a power of two apart evict each
// other.
func stride(n int) int { return (n+2*lanes-1)/(2*lanes)*(2*lanes) + lanes }

// cachedInputs is how many elements of the input vectors stay in a core's own cache while the weights pass through it.
const cachedInputs = 160 << 10

// times sets y[t] to the product of m and x[t]. Rows of y and x have the [stride] of their lengths.
func (m *matrix) times(y, x []float32, tokens int) {
	if tokens == 0 {
		return
	}
	ys, xs := stride(m.rows), stride(m.n)
	clear(y[:tokens*ys])
	// Each panel reads all of x, so a large x is taken in blocks of columns. Each block ends where a partial sum ends,
	// so the result is the same to the last bit.
	blocks := 1 + tokens*m.n/cachedInputs
	columns := (m.n + blocks*fusedPartial - 1) / (blocks * fusedPartial) * fusedPartial
	last := len(m.panels)/m.n - 1
	for first := 0; first < m.n; first += columns {
		n := min(columns, m.n-first)
		for i := 0; i <= last; i++ {
			w := m.panels[i*m.n+first:][:n]
			next := m.panels[min(i+1, last)*m.n+first:][:n]
			m.tile(y[i*m.width():], ys, w, next, x[first:], xs, tokens)
		}
	}
}
