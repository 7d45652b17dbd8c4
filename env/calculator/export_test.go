package calculator

type Problem = problem
