// Package reliance tells what a colony depends on each of its machines for, and so which of them
// may vanish.
package reliance

import "github.com/honeyant/honeyant"

// Request is the parameter of the leader's command node.survey.
type Request struct {
	Fresh bool `json:"fresh,omitempty"` // examine the machines first
}

// Survey is the answer.
type Survey struct {
	Colony   string   `json:"colony"`
	Counted  bool     `json:"counted"` // else Data and Healing are not known
	Healing  bool     `json:"healing"` // missing copies are being made
	Members  []Member `json:"members"`
	Data     []Data   `json:"data"`
	Policies []Policy `json:"policies"`
}

// Member is a machine that was not removed.
type Member struct {
	ID      honeyant.NodeID    `json:"id"`
	Name    string             `json:"name"`
	Address string             `json:"address"`
	State   honeyant.NodeState `json:"state"`
	Role    honeyant.Role      `json:"role"`
	Fit     bool               `json:"fit"` // it is up, and nothing about it is in doubt

	Stores    bool  `json:"stores"`
	Draining  bool  `json:"draining"`
	Used      int64 `json:"used_bytes"`
	Available int64 `json:"available_bytes"`
}

// Data stands for all chunks and sync logs that are on the same machines. A bucket counts as one.
type Data struct {
	On     []honeyant.NodeID `json:"on"`
	Safe   []honeyant.NodeID `json:"safe"`             // those that are fit, and have a sound copy
	Single bool              `json:"single,omitempty"` // its policy asks for one copy
}

// Policy is where the new files of a tree go.
type Policy struct {
	Files   string            `json:"files"` // in words
	Single  bool              `json:"single,omitempty"`
	Copies  int               `json:"copies"`
	Floor   int               `json:"floor"`   // with fewer machines, writes fail
	Holders []honeyant.NodeID `json:"holders"` // also those that are down or full
	Open    []honeyant.NodeID `json:"open"`    // those that are fit and have room
}
