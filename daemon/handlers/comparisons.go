package handlers

// status, the alerts and fsck all take the outcome of the comparisons from the leader's referee,
// and describe it in the words of the alert rules.

import (
	"context"
	"fmt"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/cluster/consistency"
	"github.com/honeyant/honeyant/daemon/alerts"
	"github.com/honeyant/honeyant/internal/human"
)

// comparisons tells whether the replicas of the metadata are equal. It runs on the leader.
type comparisons struct {
	referee func() *consistency.Referee
	tracker tracker
}

// known returns the outcome of the last comparison.
func (c *comparisons) known() alerts.Replicas {
	referee := c.referee()
	if referee == nil {
		return alerts.Replicas{}
	}
	s := referee.Status()
	known := alerts.Replicas{Agreed: s.Agreed, Odd: s.Odd, Dispute: c.disputeText(s.Disputed)}
	if s.Unconfirmed {
		known.Unconfirmed = time.Since(s.Doubted)
	}
	return known
}

// now compares the replicas, and fills in that part of the report of fsck.
func (c *comparisons) now(ctx context.Context, _ api.None) (report api.FsckReport, err error) {
	referee := c.referee()
	if referee == nil {
		return report, errNewLeader("")
	}
	s, err := referee.Now(ctx)
	if err != nil {
		return report, err
	}
	for _, id := range s.Sound {
		report.Agreeing = append(report.Agreeing, id.String())
	}
	for _, id := range s.Odd {
		report.Faults = append(report.Faults, fmt.Sprintf("%s: Its metadata differs from that of the other machines. It is refilled from them. Then run fsck again.", c.name(id)))
	}
	if len(s.Disputed) > 0 {
		report.Faults = append(report.Faults, "The machines disagree about the metadata. "+c.disputeText(s.Disputed)+" See: honeyant help failures#the-metadata-differs")
	}
	return report, nil
}

// disputeText describes each replica in a sentence.
func (c *comparisons) disputeText(copies []consistency.Copy) (text string) {
	for i, one := range copies {
		if i > 0 {
			text += " "
		}
		text += fmt.Sprintf("%s has %d records with the digest %.8s.", c.name(one.Node), one.Records, one.Digest)
	}
	return text
}

func (c *comparisons) name(id honeyant.NodeID) string {
	one, _ := c.tracker.Map().Node(id)
	return human.Machine(id.String(), one.Name)
}
