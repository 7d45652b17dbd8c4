package job

// Model returns the folder that the policy of the job has opened.
func (l *Live) Model() Model { return l.model }
