package api

import (
	"encoding/json"

	"github.com/honeyant/honeyant"
)

// StartSuffix makes the name of the method that runs a long method as a job, such as "fsck.start".
// That takes the same parameters and answers at once with a Job, which "job.get" then follows.
const StartSuffix = ".start"

// JobRequest asks how a job goes. The answer is NotExist once the leader has changed.
type JobRequest struct {
	ID string `json:"id"`
}

// Job is a long command that runs on the leader, without a deadline.
type Job struct {
	ID          string  `json:"id"`
	Name        string  `json:"name"`
	Joined      bool    `json:"joined,omitempty"` // it was running already
	AgeSeconds  float64 `json:"age_seconds"`
	Stage       string  `json:"stage,omitempty"`
	Done        uint64  `json:"done,omitempty"`         // within the stage
	Total       uint64  `json:"total,omitempty"`        // 0: unknown
	LeftSeconds float64 `json:"left_seconds,omitempty"` // of the stage; 0: unknown

	Ended  bool            `json:"ended,omitempty"`
	Result json.RawMessage `json:"result,omitempty"`
	Kind   honeyant.Kind   `json:"kind,omitempty"`
	Error  string          `json:"error,omitempty"`
}

// Outcome returns the error of a job that has ended, or decodes its answer into result (nil:
// ignored).
func (j *Job) Outcome(result any) error {
	switch {
	case j.Error != "":
		return &Remote{Kind: j.Kind, Text: j.Error}
	case result == nil:
		return nil
	}
	return json.Unmarshal(j.Result, result)
}
