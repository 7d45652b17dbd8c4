package hostlimit

// Amount is how much of a resource a job has taken, and how much more it could take.
type Amount struct{ Used, Free int64 }

// Usage is what this process and all processes below it take of the machine, or of their container.
type Usage struct {
	// Memory is in bytes, and Processes also counts threads. Files are the open ones of this process.
	Memory, Processes, Files Amount
	// Runnable counts the processes below this one that run or wait for one of the Cores.
	Runnable, Cores int
}
