package metaclient

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/rpc"
	"github.com/honeyant/honeyant/internal/rpc/wire"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/record"
	"github.com/honeyant/honeyant/meta/timeouts"
)

// What a machine in the role of a client may ask of the leader. All else is refused.

// clientMethods all have requests that begin with a session.
var clientMethods = []rpc.Method{methodDo, methodRenew, methodReassert, methodRelease, methodRecalls, methodReturn, methodReclaim}

// clientFileOps need a session. Without one they would run as the leader's own operations, which
// may change snapshots and the trash.
var clientFileOps = []meta.Code{
	meta.CodeFlush, meta.CodeCommit, meta.CodeMake, meta.CodeLink, meta.CodeUnlink, meta.CodeRmdir, meta.CodeRename,
	meta.CodeSetAttr, meta.CodeSetXattr, meta.CodeRemoveXattr, meta.CodePunch, meta.CodeAllocate, meta.CodeClone,
	meta.CodeOpen, meta.CodeRelease, meta.CodeTake, meta.CodeLock, meta.CodeUnlock, meta.CodeSwapLocks,
	meta.CodeReserveInodes, meta.CodeReserveQuota, meta.CodeReleaseQuota, meta.CodeEndLog, meta.CodeSettle,
	meta.CodeTakeOwner, meta.CodeReleaseOwner, meta.CodeMarkTree, meta.CodeAwaitLock, meta.CodeInheritLocks,
}

// clientOtherOps need none.
var clientOtherOps = []meta.Code{
	meta.CodeLookup, meta.CodeGetAttr, meta.CodeReadDir, meta.CodeReadDirXattr, meta.CodeReadLink, meta.CodePath,
	meta.CodeGetXattr, meta.CodeListXattr, meta.CodeExtents, meta.CodeSeek, meta.CodeGetLock, meta.CodeStatFS,
	meta.CodeGetPolicy, meta.CodeGetQuotas, meta.CodeGetRetention, meta.CodeTrashRoom, meta.CodeGetOwner, meta.CodeListOwners,
	meta.CodeOpenSession, meta.CodeCloseSession, meta.CodeListSessions, meta.CodeListNodes,
	meta.CodeGetSetting, meta.CodePutSetting, meta.CodeMarkChunks, meta.CodeNoteLosses, meta.CodeListLosses,
}

func (s *server) limited(peer honeyant.NodeID) bool {
	return s.o.Map != nil && honeyant.HasClientRights(s.o.Map(), peer)
}

// confineRequest returns a client's request with the session that it may use.
func confineRequest(l *meta.Leader, client honeyant.NodeID, m rpc.Method, req []byte) ([]byte, error) {
	if !slices.Contains(clientMethods, m) {
		return nil, honeyant.ClientRefusal(fmt.Sprintf("method %d", m))
	}
	var named honeyant.SessionID
	c := wire.NewDecoder(req)
	wire.Uint(c, &named)
	if c.Err() != nil || named == 0 {
		return req, c.Err()
	}
	own, err := ownSession(l, client, named)
	if err != nil || own == named {
		return req, err
	}
	head := wire.Marshal(func(c *wire.Codec) { wire.Uint(c, &own) })
	return append(head, c.Rest()...), nil
}

// ownSession returns id if that session is the client's, and else a number that no session has. So
// a client whose session is gone gets the usual answers, and cannot hit one that is just beginning.
func ownSession(l *meta.Leader, client honeyant.NodeID, id honeyant.SessionID) (honeyant.SessionID, error) {
	node, err := l.NodeOf(id)
	if node != client {
		return honeyant.BackupSession, err
	}
	return id, err
}

// confineOp refuses an operation that a client may not run.
func confineOp(l *meta.Leader, client honeyant.NodeID, session honeyant.SessionID, op meta.Op) (err error) {
	if !clientMay(client, session, op) {
		return honeyant.ClientRefusal("")
	}
	if closing, ok := op.(*meta.CloseSession); ok {
		closing.Session, err = ownSession(l, client, closing.Session)
	}
	return err
}

func clientMay(client honeyant.NodeID, session honeyant.SessionID, op meta.Op) bool {
	onFiles := session != 0 && slices.Contains(clientFileOps, op.Code())
	if !onFiles && !slices.Contains(clientOtherOps, op.Code()) {
		return false
	}
	switch op := op.(type) {
	case *meta.Flush:
		return !slices.ContainsFunc(op.Records, func(r meta.JournalRecord) bool {
			return r.Op == nil || !couldBeNow(r.Now) || !clientMay(client, session, r.Op)
		})
	case *meta.TakeOwner:
		return !op.Force && !op.Ask // they would oust a live machine
	case *meta.GetSetting:
		return ofVolumes(op.Name) || op.Name == timeouts.SettingName || op.Name == timeouts.SilencesName
	case *meta.PutSetting:
		return ofVolumes(op.Name)
	case *meta.MarkChunks:
		return op.Mark == meta.MarkRead
	case *meta.NoteLosses:
		return !op.Sought && !slices.ContainsFunc(op.Losses, func(l record.Loss) bool { return !ownLoss(client, &l) })
	}
	return true
}

// ofVolumes reports whether a setting only tells which named volumes exist, or who uses one.
func ofVolumes(setting string) bool {
	return setting == "volumes_stamp" || strings.HasPrefix(setting, "users.")
}

// ownLoss reports whether a loss is a write of the client. A huge count could wrap the sum to zero.
func ownLoss(client honeyant.NodeID, l *record.Loss) bool {
	own := l.Node == client && !l.Rest || l.Rest && l.Ino == 0
	return own && l.Kind == record.LossWrite && l.Count <= math.MaxUint32 && couldBeNow(l.First) && couldBeNow(l.At)
}

// couldBeNow reports whether a Linux clock can show a time: from 1970 to 2262. The lists of losses
// and of the trash would fail at a year that JSON lacks.
func couldBeNow(t honeyant.Time) bool {
	return t.Sec >= 0 && t.Sec <= math.MaxInt64/int64(time.Second)
}
