package handlers

import (
	"context"
	"encoding/json"
	"log/slog"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api/registry"
	"github.com/honeyant/honeyant/cluster"
	"github.com/honeyant/honeyant/daemon/alerts"
	"github.com/honeyant/honeyant/internal/human"
	"github.com/honeyant/honeyant/internal/parse"
	"github.com/honeyant/honeyant/internal/rpc"
	"github.com/honeyant/honeyant/meta"
)

// MethodAudit has another machine log what the caller has done.
const MethodAudit = cluster.MethodFree + 24

const (
	auditDeadline = 5 * time.Second // for queueing an alert
	copyDeadline  = 2 * time.Second // for another machine to log a line
	maxAuditText  = 400             // bytes
)

// An act is a command or an operation that goes into the audit log. It is made before that runs.
type act struct {
	command string
	text    string // follows the caller's name, such as "removed the snapshot monday"; no secrets
	// weakens is asked afterwards whether a safeguard is gone or weaker. nil: it never is.
	weakens  func(context.Context) bool
	farewell *alerts.Farewell // for the channels that it silences
}

// auditLine is an act as it is logged, and as MethodAudit carries it.
type auditLine struct {
	Command string `json:"command"`
	Text    string `json:"text"`
}

// auditor logs who has done what, and raises the alerts about safeguards. It never refuses or fails
// a command: the owner of a full or damaged colony needs these commands most.
type auditor struct {
	self    honeyant.NodeID
	log     *slog.Logger
	direct  meta.Doer // this node's own leader
	control rpc.Caller
	state   State
	known   func() *honeyant.Map
	events  *eventRecorder

	registry func() registry.Client

	pauseTold atomic.Int64 // when a pause of the alerts was last sent, in Unix seconds
}

// refused reports whether an error means that a request was turned down. After any other, it may
// have taken effect.
func refused(err error) bool {
	switch honeyant.KindOf(err) {
	case honeyant.Invalid, honeyant.NotExist, honeyant.Exist, honeyant.NotDir, honeyant.Conflict, honeyant.Permission,
		honeyant.NotPermitted, honeyant.ReadOnly, honeyant.Unsupported, honeyant.TooLarge, honeyant.NotLeader:
		return true
	}
	return false
}

// record is called with the outcome of an act.
func (a *auditor) record(ctx context.Context, caller honeyant.NodeID, did *act, outcome error) {
	ctx = context.WithoutCancel(ctx) // a caller must not get past it by hanging up
	line := auditLine{did.command, auditText(did.text)}
	switch {
	case refused(outcome): // bad arguments, and so the error, may have a secret in any place
		line.Text = "was refused (" + honeyant.KindOf(outcome).String() + ")"
	case outcome != nil:
		line.Text = "perhaps " + line.Text
	}
	a.write(caller, line)
	if did.weakens != nil && !refused(outcome) {
		a.alert(ctx, caller, did, line.Text, outcome == nil)
	}
	if caller == a.self {
		a.copyElsewhere(ctx, line)
	}
}

// auditText makes a text fit one short line. It cuts the middle, where the paths are.
func auditText(text string) string {
	text = parse.Clean(text)
	if len(text) <= maxAuditText {
		return text
	}
	const kept = maxAuditText/2 - 2
	return strings.ToValidUTF8(text[:kept]+"..."+text[len(text)-kept:], "")
}

func (a *auditor) write(caller honeyant.NodeID, line auditLine) {
	a.log.Info("audit: "+a.name(caller)+" "+line.Text, "caller", caller, "command", line.Command)
}

// members returns this node's newest map, which is empty before the first.
func (a *auditor) members() *honeyant.Map {
	if m := a.known(); m != nil {
		return m
	}
	return &honeyant.Map{}
}

func (a *auditor) name(id honeyant.NodeID) string {
	one, _ := a.members().Node(id)
	return human.Machine(id.String(), parse.Clean(one.Name))
}

// alert tells of an act, unless it has succeeded and weakened nothing.
func (a *auditor) alert(ctx context.Context, caller honeyant.NodeID, did *act, text string, succeeded bool) {
	text = a.name(caller) + " " + text
	short, cancel := context.WithTimeout(ctx, auditDeadline)
	defer cancel()
	if succeeded && !did.weakens(short) {
		return
	}
	if err := alerts.AddRemoval(short, a.direct, caller.String()+" "+did.command, text); err != nil {
		a.log.Warn("cannot queue an alert", "alert", text, "error", err)
	}
	if did.farewell != nil {
		if err := did.farewell.Send(ctx, text); err != nil {
			a.log.Warn("a channel did not take its last alert", "error", err)
		}
	}
}

// copyElsewhere has another machine log a line, since root can erase the log of this one. It asks
// those that keep the metadata, and waits for the first.
func (a *auditor) copyElsewhere(ctx context.Context, line auditLine) {
	var keepers, others []honeyant.NodeID
	for _, one := range a.members().Nodes {
		switch {
		case one.ID == a.self, one.State != honeyant.NodeUp, one.Client:
		case one.Role != honeyant.RoleNone:
			keepers = append(keepers, one.ID)
		default:
			others = append(others, one.ID)
		}
	}
	if len(keepers) == 0 {
		keepers = others
	}
	ctx, cancel := context.WithTimeout(ctx, copyDeadline)
	defer cancel()
	req, _ := json.Marshal(line) // strings cannot fail
	var copied atomic.Bool
	var asked sync.WaitGroup
	for _, id := range keepers {
		asked.Go(func() {
			if _, err := a.control.Call(ctx, id, MethodAudit, req); err == nil {
				copied.Store(true)
				cancel()
			}
		})
	}
	asked.Wait()
	if len(keepers) > 0 && !copied.Load() {
		a.log.Info("no other machine has logged that command", "command", line.Command)
	}
}

// ServeAudit answers MethodAudit. A machine can only speak of itself.
func (n *Node) ServeAudit(peer honeyant.NodeID, req []byte) error {
	var line auditLine
	if err := json.Unmarshal(req, &line); err != nil {
		return honeyant.E("node.Audit", honeyant.Invalid, "", err)
	}
	n.families().audit.write(peer, auditLine{auditText(line.Command), auditText(line.Text)})
	return nil
}
