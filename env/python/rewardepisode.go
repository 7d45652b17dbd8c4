package python

import (
	"fmt"
	"slices"

	"focus/env/reward"
	"focus/internal/turn/outline"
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
	to.Episode.HasEnv = s.ofPythonEnv || from.Session != "" && s.host.hasEnv() // a rollout that was restored from the log has no session
	to.Episode.EnvIsElsewhere = to.Episode.HasEnv && !s.host.hasEnv()
	return nil
}

// episode is the part of a sample from which the worker builds an Episode. HasEnv says that the environment is written in
// Python, and EnvIsElsewhere that its object is in another process than the reward.
type episode struct {
	outline.Ended
	HasEnv         bool `json:"has_env,omitempty"`
	EnvIsElsewhere bool `json:"env_is_elsewhere,omitempty"`
}

// sessionsOf returns the sessions whose environment objects a call of the reward gets. Without sessions, `episode.env` is
// None. That happens for a source of a mixture whose environment is not in Python.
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
		read, _ := s.host.sessions.find(samples) // the scoring has already reported any error
		s.host.sessions.scored(read)
	} else if read := s.host.sessions.keptFor(s, samples); len(read) > 0 {
		s.host.sessions.scored(read)
	}
}
