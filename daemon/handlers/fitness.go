package handlers

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/cluster"
	"github.com/honeyant/honeyant/cluster/health"
	"github.com/honeyant/honeyant/internal/human"
	"github.com/honeyant/honeyant/meta/raft"
)

// verdicts are those of the judge, by machine.
type verdicts = map[honeyant.NodeID]health.Verdict

// without returns the map with the machines down that lost says so of.
func without(m *honeyant.Map, lost func(honeyant.NodeID) bool) *honeyant.Map {
	own := *m
	own.Nodes = slices.Clone(m.Nodes)
	for i, one := range own.Nodes {
		if one.State == honeyant.NodeUp && lost(one.ID) {
			own.Nodes[i].State = honeyant.NodeDown
		}
	}
	return &own
}

// heard returns the map without the machines that are silent but not yet down, or that a new leader
// has not heard from. silent gives the duration for those lost recently.
func heard(m *honeyant.Map, reports []cluster.NodeReport, found verdicts) (seen *honeyant.Map, silent map[honeyant.NodeID]time.Duration) {
	silent = map[honeyant.NodeID]time.Duration{}
	unheard := map[honeyant.NodeID]bool{}
	for _, r := range reports {
		if unheard[r.Node] = !r.Heard; found[r.Node].Fault == health.Silent {
			silent[r.Node] = r.Silent
		}
	}
	return without(m, func(id honeyant.NodeID) bool { return unheard[id] || silent[id] > 0 }), silent
}

// doubts lists what the judge does not know.
func doubts(m *honeyant.Map, found verdicts) (list []string) {
	for _, one := range m.Nodes {
		v, judged := found[one.ID]
		if !judged && one.State != honeyant.NodeRemoved {
			v.Doubt = "has not been checked yet"
		}
		if v.Doubt != "" {
			list = append(list, fmt.Sprintf("%s %s.", human.Machine(one.ID.String(), one.Name), v.Doubt))
		}
	}
	return list
}

// voters tells which members of consensus can be relied on.
type voters struct {
	self    honeyant.NodeID
	quorum  quorum
	fitness func(ctx context.Context, fresh bool) verdicts
}

// members lists the members of consensus. Those that cannot help to commit are not healthy, even if
// they answer.
func (vo *voters) members(ctx context.Context) ([]raft.Member, error) {
	members, err := vo.quorum.Members()
	found := vo.fitness(ctx, false)
	for i, one := range members {
		if v := found[one.Node]; one.Node != vo.self && !v.MayVote() && v.Fault != health.Silent {
			members[i].Healthy, members[i].CaughtUp = false, false
		}
	}
	return members, err
}

// spare returns how many voters may fail with a majority left that can commit.
func (vo *voters) spare(ctx context.Context) int {
	members, _ := vo.members(ctx) // none: consensus has stopped
	voters, healthy := 0, 0
	for _, one := range members {
		if one.Role == honeyant.RoleVoter {
			voters++
			if one.Healthy {
				healthy++
			}
		}
	}
	return max(0, healthy-(voters/2+1))
}

// mirrorText describes the mirror of a two-node colony, and is empty otherwise. holds reports
// whether a machine also has all file data.
func (vo *voters) mirrorText(m *honeyant.Map, members int, holds func(honeyant.NodeID) bool) (text string, degraded bool) {
	if members != 2 {
		return "", false
	}
	var voter, mirror honeyant.NodeID
	list, err := vo.quorum.Members()
	if err != nil {
		return "", false
	}
	for _, one := range list {
		if one.Role == honeyant.RoleLearner {
			mirror = one.Node
		} else {
			voter = one.Node
		}
	}
	if mirror == 0 {
		return "The second machine does not copy the metadata yet: they are on one machine only.", true
	}
	inSync, since := vo.quorum.MirrorState()
	if inSync && !holds(mirror) {
		return fmt.Sprintf("%s has all names, and not the data of all files: what only the other machine holds is gone if that one dies for good.", machineName(m, mirror)), false
	}
	if inSync {
		return fmt.Sprintf("%[1]s has everything that is acknowledged. If %[2]s dies for good, run on %[1]s: "+
			"honeyant daemon stop, honeyant node promote and honeyant daemon start.", machineName(m, mirror), machineName(m, voter)), false
	}
	return "Metadata have no mirror since " + since.Format(time.DateTime) + ": what is acknowledged now is on one machine only.", true
}
