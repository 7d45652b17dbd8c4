package jinja

// pushTerms evaluates x and pushes its value. For a sum of plain strings it pushes the terms, which the caller writes one
// after the other. Most templates write a message as such a sum, and each + would copy its text again.
func (st *state) pushTerms(x expr) {
	sum, ok := x.(*binary)
	if !ok || sum.op != "+" {
		v := x.eval(st)
		st.stack = append(st.stack, v)
		return
	}
	st.step()
	base := len(st.stack)
	st.pushTerms(sum.left)
	right := sum.right.eval(st)
	st.stack = append(st.stack, right)
	total := st.stack[base]
	if isPlainStr(total) && isPlainStr(right) {
		st.grow(len(right.(*Str).s))
		return
	}
	for _, v := range st.stack[base+1:] {
		total = st.add(total, v)
	}
	st.stack = append(st.stack[:base], total)
}

func isPlainStr(v Value) bool {
	s, ok := v.(*Str)
	return ok && !s.markup
}
