package notes

type (
	Problem = problem
	Truth   = truth
)
