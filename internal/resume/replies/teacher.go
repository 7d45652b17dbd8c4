package replies

import "focus/rollout"

// kindTeacher is what a teacher said about one turn.
const kindTeacher kind = 16

// Taught returns the logged answer of a teacher. The question must name the teacher.
func (l *Log) Taught(task rollout.TaskID, question []byte) ([]byte, bool) {
	_, answer, ok := l.get(teacherName(task, question), kindTeacher)
	return answer, ok
}

// Teach logs the answer of a teacher.
func (l *Log) Teach(task rollout.TaskID, question, answer []byte) {
	l.add(kindTeacher, teacherName(task, question), answer)
}

func teacherName(task rollout.TaskID, question []byte) name {
	return name{taskHash(string(task)), short(append([]byte{'t'}, question...))}
}
