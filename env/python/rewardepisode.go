package python

import (
	"fmt"
	"slices"

	"focus/env/reward"
	"focus/internal/outline"
)

// addEpisode gives a sample its outline, if the function takes an Episode.
func (s *scorer) addEpisode(to *sample, from *reward.Sample, w *outline.Writer) error {
	if !s.reads(partEpisode) {
		return nil
	}
	end := from.End
	if end == nil {
		return fmt.Errorf("%s: %s takes an Episode, so it can only be a reward of a job", s.path, s.Name)
	}
	to.Episode = &episode{Ended: outline.EndOf(end, w.Of(end, outline.Whole{}))}
	to.Episode.HasEnv = s.ofPythonEnv || from.Session != "" && s.host.hasEnv() // a step from the log has no session
	to.Episode.EnvIsElsewhere = to.Episode.HasEnv && !s.host.hasEnv()
	return nil
}

type episode struct {
	outline.Ended
	HasEnv         bool `json:"has_env,omitempty"`
	EnvIsElsewhere bool `json:"env_is_elsewhere,omitempty"`
}

// sessionsOf returns the sessions whose objects a call gets. An Episode has None if there are none, as in a source of
// a mixture without a class in Python.
func (s *scorer) sessionsOf(samples []reward.Sample) ([]*session, error) {
	if !s.Sessions {
		if len(s.host.sessions.keptFor(s, samples)) < len(samples) {
			return nil, nil
		}
	} else if s.Convention == partEpisode && !slices.ContainsFunc(samples, func(one reward.Sample) bool { return one.Session != "" }) {
		return nil, nil
	}
	return s.host.sessions.find(samples)
}

// releaseSessions says that the reward is done with the sessions of some samples.
func (s *scorer) releaseSessions(samples []reward.Sample) {
	if s.Sessions {
		read, _ := s.host.sessions.find(samples) // the scores have the error
		s.host.sessions.scored(read)
	} else if read := s.host.sessions.keptFor(s, samples); len(read) > 0 {
		s.host.sessions.scored(read)
	}
}
