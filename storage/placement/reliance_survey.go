// This file tells what a colony depends on each of its machines for, and so which of them
// may vanish.

package placement

import "github.com/honeyant/honeyant"

// RelianceRequest is the parameter of the leader's command node.survey.
type RelianceRequest struct {
	Fresh bool `json:"fresh,omitempty"` // examine the machines first
}

// Reliance is the answer.
type Reliance struct {
	Colony   string           `json:"colony"`
	Counted  bool             `json:"counted"` // else Data and Healing are not known
	Healing  bool             `json:"healing"` // missing copies are being made
	Members  []RelianceMember `json:"members"`
	Data     []RelianceData   `json:"data"`
	Policies []ReliancePolicy `json:"policies"`
}

// RelianceMember is a machine that was not removed.
type RelianceMember struct {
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

// RelianceData stands for all chunks and sync logs that are on the same machines. A bucket counts
// as one.
type RelianceData struct {
	On     []honeyant.NodeID `json:"on"`
	Safe   []honeyant.NodeID `json:"safe"`             // those that are fit, and have a sound copy
	Single bool              `json:"single,omitempty"` // its policy asks for one copy
}

// ReliancePolicy is where the new files of a tree go.
type ReliancePolicy struct {
	Files   string            `json:"files"` // in words
	Single  bool              `json:"single,omitempty"`
	Copies  int               `json:"copies"`
	Floor   int               `json:"floor"`   // with fewer machines, writes fail
	Holders []honeyant.NodeID `json:"holders"` // also those that are down or full
	Open    []honeyant.NodeID `json:"open"`    // those that are fit and have room
}
