package wholejobs

import (
	"fmt"
	"strings"
)

// workload is a job file of bench/jobs with its size.
type workload struct {
	name, file         string
	tasks, concurrency int
	// reply is the mean number of tokens of a reply, and maxTokens the limit of a request, or 0.
	reply, maxTokens int
	// turns and lines are the arguments of game.py.
	turns, lines int
	// python says that the Python peers can play the job.
	python bool
	// pictures is the argument of screens.py.
	pictures bool
	model    model
}

// In these, focus is compared with itself at a tenth of the size.
const (
	inFlight  = "in-flight"
	manyTasks = "tasks"
	screens   = "pictures"
)

func workloads() []workload {
	return []workload{
		{name: "reasoning", file: "reasoning.yaml", tasks: 512, concurrency: 1024, reply: 4000, maxTokens: 8000, turns: 1, python: true},
		{name: "agent", file: "agent.yaml", tasks: 128, concurrency: 1024, reply: 150, maxTokens: 400, turns: 30, lines: 32, python: true},
		{name: "tree", file: "tree.yaml", tasks: 128, concurrency: 1024, reply: 4000, turns: 1},
		{name: "folds", file: "folds.yaml", tasks: 64, concurrency: 1024, reply: 150, maxTokens: 400, turns: 30, lines: 32},
		{name: "methods", file: "methods.yaml", tasks: 32, concurrency: 1024, reply: 150, maxTokens: 400, turns: 30, lines: 32},
		{name: inFlight, file: "agent.yaml", tasks: 2500, concurrency: 20000, reply: 32, maxTokens: 400, turns: 3, lines: 1},
		{name: manyTasks, file: "reasoning.yaml", tasks: 1280, concurrency: 256, reply: 4000, maxTokens: 8000, turns: 1},
		{name: screens, file: "pictures.yaml", tasks: 125, concurrency: 32, reply: 32, maxTokens: 400, turns: 20, pictures: true},
	}
}

// Jobs returns the names of all jobs.
func Jobs() (names []string) {
	for _, w := range workloads() {
		names = append(names, w.name)
	}
	return names
}

// taskRow returns a row of the task file.
func (w workload) taskRow(task int) string {
	question := strings.Repeat("Count the crates in the yard, and say how many. ", 20)
	if w.name == screens {
		return fmt.Sprintf(`{"question": "Task %d. Use the screen.", "turns": %d, "pictures": %t}`, task, w.turns, w.pictures)
	}
	return fmt.Sprintf(`{"question": "Task %d. %s", "answer": %d, "turns": %d, "lines": %d}`, task, question, task, w.turns, w.lines)
}
