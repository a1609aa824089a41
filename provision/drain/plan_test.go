package drain

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/storage/placement"
)

type ids = []honeyant.NodeID

// sound returns a colony on the Nodes a, b, c and so on, with two copies on each pair of them.
func sound(size int) facts {
	s := &placement.Reliance{Colony: "c", Counted: true}
	f := facts{nodes: map[string]node{}, survey: s, record: record{Colony: "c", Members: map[honeyant.NodeID]entry{}}}
	var all ids
	for i := range size {
		m := placement.RelianceMember{ID: honeyant.NodeID(i + 1), Name: string(rune('a' + i)), Address: fmt.Sprintf("10.0.0.%d:7268", i+1),
			State: honeyant.NodeUp, Fit: true, Stores: true, Used: 10, Available: 100}
		switch {
		case size == 2 && i == 1:
			m.Role = honeyant.RoleLearner
		case i < 3:
			m.Role = honeyant.RoleVoter
		}
		for _, other := range all {
			s.Data = append(s.Data, placement.RelianceData{On: ids{other, m.ID}, Safe: ids{other, m.ID}})
		}
		all, s.Members = append(all, m.ID), append(s.Members, m)
		f.nodes[m.Name] = node{addresses: []string{fmt.Sprint("10.0.0.", i+1)}, ready: true, hasGuard: true, guarded: true}
		f.record.Members[m.ID] = entry{Node: m.Name, Keeps: true}
	}
	s.Policies = []placement.ReliancePolicy{{Files: "all files", Copies: min(2, size), Floor: 1, Holders: all, Open: slices.Clone(all)}}
	return f
}

// change applies a text such as "drained a" to the facts.
func (f *facts) change(t *testing.T, text string) {
	verb, name, _ := strings.Cut(text, " ")
	s, n, m := f.survey, f.nodes[name], &placement.RelianceMember{}
	if name != "" {
		m = &s.Members[name[0]-'a']
	}
	drop := func(list *ids) { *list = slices.DeleteFunc(*list, func(id honeyant.NodeID) bool { return id == m.ID }) }
	switch verb {
	case "cordoned":
		n.cordoned = true
	case "drained":
		n.cordoned, n.hasGuard, n.guarded = true, false, false
	case "unguarded":
		n.hasGuard, n.guarded = false, false
	case "pending":
		n.guarded = false
	case "unready":
		n.ready = false
	case "deleted":
		delete(f.nodes, name)
		return
	case "down", "out":
		m.State, m.Fit = map[string]honeyant.NodeState{"down": honeyant.NodeDown, "out": honeyant.NodeOut}[verb], false
		drop(&s.Policies[0].Open)
		for i := range s.Data {
			drop(&s.Data[i].Safe)
		}
	case "emptied": // by the controller
		f.record.Members[m.ID] = entry{Node: name, Keeps: true, Emptied: true}
		fallthrough
	case "draining":
		m.Draining = true
		drop(&s.Policies[0].Open)
		drop(&s.Policies[0].Holders)
	case "bare":
		s.Data = slices.DeleteFunc(s.Data, func(d placement.RelianceData) bool { return slices.Contains(d.On, m.ID) })
	case "last", "single":
		s.Data = append(s.Data, placement.RelianceData{On: ids{m.ID}, Single: verb == "single"})
		if m.Fit {
			s.Data[len(s.Data)-1].Safe = ids{m.ID}
		}
	case "large":
		m.Used = 1000
	case "full":
		drop(&s.Policies[0].Open)
	case "voter":
		m.Role = honeyant.RoleVoter
	case "learner":
		m.Role = honeyant.RoleLearner
	case "voteless":
		m.Role = honeyant.RoleNone
	case "storeless":
		m.Stores = false
	case "renamed":
		m.Name = "other"
	case "unrecorded":
		delete(f.record.Members, m.ID)
	case "reinstalled":
		s.Members = append(s.Members, placement.RelianceMember{ID: 9, Name: m.Name, Address: m.Address, State: honeyant.NodeUp, Fit: true, Stores: true})
	case "namesake": // outside the cluster
		s.Members = append(s.Members, placement.RelianceMember{ID: 9, Name: m.Name, Address: "192.0.2.9:7268", State: honeyant.NodeUp, Fit: true, Stores: true})
	case "mirrored": // by the private address of a machine outside the cluster
		s.Members = append(s.Members, placement.RelianceMember{ID: 9, Name: "far", Address: m.Address, State: honeyant.NodeUp, Fit: true, Stores: true})
	case "readdressed": // it has the address of a dead Node
		f.nodes["0"] = node{addresses: n.addresses}
	case "healing":
		s.Healing = true
	case "uncounted":
		s.Counted = false
	case "anew":
		s.Colony = "another"
	case "silent":
		f.survey = nil
	default:
		t.Fatal("there is no change " + verb)
	}
	if _, exists := f.nodes[name]; exists {
		f.nodes[name] = n
	}
}

func TestDecide(t *testing.T) {
	for name, c := range map[string]struct {
		size    int
		changes string
		guards  string // one that may be evicted is in upper case
		why     string // in a guard's reason
		steps   string
	}{
		"nothing happens":                     {3, "", "abc", "not cordoned", ""},
		"a node has lost its guard":           {3, "unguarded a", "abc", "", ""},
		"a node only mounts":                  {4, "storeless d, cordoned d", "abc", "", ""},
		"a drain":                             {3, "cordoned b", "aBc", "", ""},
		"a whole pool is cordoned":            {3, "cordoned a, cordoned b, cordoned c", "ABC", "", ""},
		"a reboot moves nothing":              {5, "drained a", "bcde", "", ""},
		"nor does it while the node is off":   {5, "drained a, down a, unready a", "bcde", "", ""},
		"a second drain waits":                {3, "drained a, cordoned b", "bc", "waits for a to be uncordoned", ""},
		"also for a guard to start":           {3, "pending a, cordoned b", "abc", "voters", ""},
		"and for data that is still to come":  {5, "bare d, drained d, cordoned e", "abce", "new data of all files", "empty 4, resign 4"},
		"with more nodes the first makes way": {4, "drained a, cordoned b", "bcd", "voters", "empty 1, resign 1"},
		"and then the second may go":          {4, "drained a, emptied a, bare a, voteless a, voter d, cordoned b", "Bcd", "", "resign 1"},
		"unless its data does not fit":        {5, "drained d, large d, cordoned e", "abce", "no copy left", "resign 4"},
		"an uncordoned node takes data again": {4, "emptied a", "abcd", "", "refill 1"},
		"a person's drain stays":              {4, "draining a", "abcd", "", ""},
		"another node is down":                {3, "down a, cordoned b", "abc", "waits for a to work again", ""},
		"a dead node is drained":              {3, "down a, unready a, cordoned a", "bc", "", ""},
		"one that has a last copy":            {3, "down a, unready a, cordoned a, last a", "abc", "no copy left", ""},
		"two nodes without a kubelet":         {3, "unready a, unready b, cordoned a, cordoned b", "abc", "voters", ""},
		"copies are missing":                  {3, "cordoned a, last a", "abc", "no copy left", ""},
		"data with a single copy":             {3, "cordoned a, single a", "abc", "no copy left", "empty 1"},
		"the other nodes are full":            {3, "cordoned a, full b, full c", "abc", "with room", ""},
		"a vote is moving":                    {4, "out a, learner d, cordoned d", "abcd", "voters", ""},
		"the leader is new":                   {3, "uncounted, cordoned a", "abc", "being counted", ""},
		"the colony does not answer":          {4, "cordoned a, unguarded b, drained c, silent", "abd", "does not answer", ""},

		"the only node":                 {1, "cordoned a", "a", "waits for another node", ""},
		"the mirror":                    {2, "cordoned b", "aB", "", ""},
		"the only voter":                {2, "cordoned a", "ab", "voters", "resign 1"},
		"both of two nodes":             {2, "cordoned a, cordoned b", "aB", "not cordoned", ""},
		"the voter of a drained mirror": {2, "cordoned a, drained b", "a", "waits for b", ""},

		"a deleted node":                     {3, "deleted a, down a", "bc", "", "markOut 1"},
		"one that still runs":                {4, "deleted a", "bcd", "", "empty 1, resign 1"},
		"and has no replacement":             {3, "deleted a, cordoned b", "bc", "voters", ""},
		"its copies are being replaced":      {4, "deleted d, out d, healing", "abc", "", ""},
		"they are replaced":                  {4, "deleted d, out d", "abc", "", "remove 4"},
		"it has a last copy":                 {4, "deleted d, out d, last d", "abc", "", ""},
		"a node is out, but not deleted":     {4, "out d", "abcd", "", ""},
		"a node has come back empty":         {3, "down a, reinstalled a", "abc", "", "markOut 1"},
		"a machine outside the cluster":      {4, "deleted d, unrecorded d, down d", "abc", "", ""},
		"the record is another colony's":     {4, "deleted d, down d, anew", "abc", "", ""},
		"one outside has a node's name":      {4, "namesake a", "abcd", "", ""},
		"also while that node reboots":       {3, "down a, namesake a", "abc", "", ""},
		"one outside has a node's address":   {3, "down a, mirrored a", "abc", "", ""},
		"a dead node had the same address":   {3, "readdressed a", "abc", "", ""},
		"and the member has another name":    {3, "readdressed a, renamed a", "abc", "", ""},
		"a member has another name":          {3, "renamed a, unrecorded a, cordoned a", "Abc", "", ""},
		"a member is down before it's known": {3, "unrecorded a, down a", "abc", "", ""},
	} {
		t.Run(name, func(t *testing.T) {
			f := sound(c.size)
			for change := range strings.SplitSeq(c.changes, ", ") {
				if change != "" {
					f.change(t, change)
				}
			}
			p := decide(f)
			guards := ""
			for _, name := range slices.Sorted(maps.Keys(p.guards)) {
				if p.guards[name] == "" {
					name = strings.ToUpper(name)
				}
				guards += name
			}
			var steps []string
			for _, s := range p.steps {
				word := map[action]string{empty: "empty", refill: "refill", resign: "resign", markOut: "markOut", remove: "remove"}[s.action]
				steps = append(steps, fmt.Sprintf("%s %d", word, s.member))
				if s.action == empty && !p.record.Members[s.member].Emptied {
					t.Error("the record lacks the drain of the stores")
				}
			}
			if guards != c.guards || strings.Join(steps, ", ") != c.steps || !strings.Contains(fmt.Sprint(p.guards), c.why) {
				t.Errorf("guards %s and steps %q, want %s and %q, and %q in %q", guards, steps, c.guards, c.steps, c.why, p.guards)
			}
		})
	}
}

func TestANamesakeIsNotReplacedWithADeletedNode(t *testing.T) {
	f := sound(4)
	f.change(t, "namesake d")
	f.record = decide(f).record
	f.change(t, "deleted d")
	f.change(t, "down d")
	f.survey.Members[4].State = honeyant.NodeDown
	if steps := decide(f).steps; !slices.Equal(steps, []step{{markOut, 4}}) {
		t.Errorf("the steps are %v", steps)
	}
}
