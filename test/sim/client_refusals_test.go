package sim_test

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/cluster"
	"github.com/honeyant/honeyant/daemon/handlers"
	"github.com/honeyant/honeyant/internal/config"
	"github.com/honeyant/honeyant/internal/rpc"
	"github.com/honeyant/honeyant/internal/rpc/wire"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/metaclient"
	"github.com/honeyant/honeyant/meta/record"
	"github.com/honeyant/honeyant/storage/replica"
	"github.com/honeyant/honeyant/test/sim"
)

// bareClient has the identity of client n2, but no daemon that holds anything back. n1 leads.
type bareClient struct {
	*sim.Cluster
	net     rpc.Network
	control rpc.Caller
	admin   meta.Doer // without a session
	session *metaclient.Session
}

func newBareClient(c *sim.Cluster) *bareClient {
	c.Stop(2)
	b := &bareClient{Cluster: c, net: c.World.Node(2, c.Host(2).Addr)}
	caller := func(p rpc.Proto) rpc.Caller {
		client := rpc.NewClient(b.net, func(id honeyant.NodeID) (string, bool) { return c.Host(id).Addr, true }, p, rpc.Options{})
		c.TB.Cleanup(func() { client.Close() })
		return client
	}
	o := metaclient.Options{Caller: caller(rpc.ProtoMeta), Node: 1, // the certificate counts, not this
		Candidates: func() []honeyant.NodeID { return []honeyant.NodeID{1} }, Level: func() wire.Level { return wire.Newest }}
	b.control, b.admin = caller(rpc.ProtoControl), metaclient.NewAdmin(o)
	var err error
	b.session, err = metaclient.Open(c.TB.Context(), o)
	mustAll(c, err)
	return b
}

func (b *bareClient) ino(path string) honeyant.Ino {
	attr, err := sim.Files{Host: b.Host(1)}.Stat(b.TB.Context(), path)
	mustAll(b.Cluster, err)
	return attr.Ino
}

func (b *bareClient) fails(d meta.Doer, kind honeyant.Kind, ops ...meta.Op) {
	b.TB.Helper()
	for _, op := range ops {
		_, err := d.Do(b.TB.Context(), op)
		wantKind(b.Cluster, fmt.Sprintf("%v %+v", op.Code(), op), err, kind)
	}
}

func TestTheOthersRefuseAClient(t *testing.T) {
	sim.Run(t, sim.Options{Nodes: 1}, func(c *sim.Cluster) {
		ctx, files := c.TB.Context(), sim.Files{Host: c.Host(1)}
		awaitTrash(c)
		data := bytes.Repeat([]byte("kept"), 10_000)
		mustAll(c, files.Put(ctx, "f", data), files.Put(ctx, "gone", data), files.Mkdir(ctx, "ruled"))
		mustAll(c, c.Host(1).Node().SetPolicy(ctx, handlers.PolicyRequest{Path: "ruled", Set: []string{"copies=1"}}))
		gone, err := files.Stat(ctx, "gone")
		mustAll(c, err, files.Remove(ctx, "gone"))
		mustAll(c, c.Host(1).Command("snapshot.begin", map[string]string{"name": "s", "path": "/"}, nil))
		sim.Sleep(10 * time.Second)
		days, err := files.List(ctx, ".trash")
		mustAll(c, err)
		trashDay := ".trash/" + days[0]

		refusesCommands(c, c.JoinClient())
		b := newBareClient(c)
		defer b.session.Close(ctx)
		b.refusesOperations()
		b.keepsThePast(trashDay, gone.Ino)
		b.keepsListsReadable()
		b.keepsChunks()
		foreign := honeyant.NewChunkID(1, c.Host(1).Volume().Session(), 1000)
		b.fails(b.session, honeyant.NotPermitted, &meta.EndLog{Volume: 1, Ino: b.ino("f"), Log: foreign},
			&meta.Commit{Volume: 1, Ino: b.ino("f"), Log: meta.LogMark{ID: foreign, Stores: []honeyant.StoreID{1}}})
		b.refusesProtocols()
		b.doubtsHeartbeats()

		same(c, 1, map[string][]byte{"f": data, ".snapshots/s/f": data, trashDay + "/gone": data})
		fsck(c)
	})
}

func refusesCommands(c *sim.Cluster, client *sim.Host) {
	ctx, files := c.TB.Context(), sim.Files{Host: client, Unsynced: true}
	client.Volume()
	for name, params := range map[string]any{
		"snapshot.rm": map[string]string{"name": "s"}, "snapshot.plan": nil, "trash.empty": nil, "trash.empty.start": nil,
		"trash.undelete": nil, "backup.make": nil, "alerts.set": nil, "token.create": nil, "store.rm": nil,
		"node.remove": api.RemoveRequest{Node: "n1"}, "upgrade.state": api.UpgradeRequest{Finish: true},
		"silence.note": map[string]int{"node": 1},
	} {
		wantKind(c, name, client.Command(name, params, nil), honeyant.NotPermitted)
	}
	for _, word := range []string{"trash=off", "copies=1"} {
		wantKind(c, word, client.Node().SetPolicy(ctx, handlers.PolicyRequest{Path: "/", Set: []string{word}}), honeyant.NotPermitted)
	}
	wantKind(c, "the recovery key", client.Command("store.key", nil, nil), honeyant.NotExist)
	for n := range 20 { // so that it has the leases
		mustAll(c, files.Mkdir(ctx, fmt.Sprint("d", n)))
	}
	wantKind(c, "a rename over a policy", files.Rename(ctx, "d0", "ruled", true), honeyant.NotPermitted)
}

func (b *bareClient) refusesOperations() {
	const v = honeyant.MainVolume
	for _, name := range strings.Fields("buckets links setup.n1 sealed.alerts alerts alerts.state backups nfs.key feature_level") {
		b.fails(b.admin, honeyant.NotPermitted, &meta.GetSetting{Name: name}, &meta.PutSetting{Name: name})
	}
	retention := &meta.SetRetention{Volume: v, Ino: honeyant.RootIno, Seconds: -1}
	b.fails(b.session, honeyant.NotPermitted,
		retention, &meta.Flush{Volume: v, Records: []meta.JournalRecord{{Op: retention}}},
		&meta.Rmdir{Volume: v, Parent: honeyant.RootIno, Name: "ruled"},
		&meta.ReportBad{}, &meta.DropBegin{}, &meta.MarkChunks{Mark: meta.MarkGivenUp}, &meta.TakeOwner{Force: true},
		&meta.AddStore{Node: 1, Key: "k"}, &meta.AddToken{}, &meta.UpdateNode{}, &meta.PutSetting{Name: "patience"},
		&meta.AckLosses{}, &meta.NoteLosses{Losses: []record.Loss{{Kind: record.LossWrite, Node: 1}}})

	ctx, theirs := b.TB.Context(), b.Host(1).Volume().Stats().Session
	_, err := b.admin.Do(ctx, &meta.CloseSession{Session: theirs})
	mustAll(b.Cluster, err)
	sim.Sleep(5 * time.Second)
	if now := b.Host(1).Volume().Stats().Session; now != theirs {
		b.TB.Errorf("a client has closed session %d", theirs)
	}
}

func (b *bareClient) keepsThePast(trashDay string, deleted honeyant.Ino) {
	const v = honeyant.MainVolume
	ctx, home := b.TB.Context(), b.ino(".snapshots")
	changes := []meta.Op{
		&meta.Unlink{Volume: v, Parent: b.ino(trashDay), Name: "gone"},
		&meta.Rename{Volume: v, OldParent: b.ino(trashDay), OldName: "gone", NewParent: honeyant.RootIno, NewName: "out"},
		&meta.Punch{Volume: v, Ino: deleted.ForSnapshot(), Length: 1000},
		&meta.Rename{Volume: v, OldParent: home, OldName: "s", NewParent: home, NewName: "other"},
		&meta.Rename{Volume: v, OldParent: honeyant.RootIno, OldName: ".snapshots", NewParent: honeyant.RootIno, NewName: "other"},
	}
	b.fails(b.admin, honeyant.NotPermitted, changes...)
	b.fails(b.session, honeyant.ReadOnly, changes...)

	// A file with the number of one in the trash would share its extents. Premises need no lease.
	twin := meta.JournalRecord{Ino: deleted, Op: &meta.Make{Volume: v, Parent: honeyant.RootIno, Name: "twin", Mode: honeyant.ModeFile}}
	r, err := meta.Do(ctx, b.session, &meta.Flush{Volume: v, Records: []meta.JournalRecord{twin}, Premises: make([]meta.Premise, 1)})
	if err != nil || len(r.Refused) != 1 || r.Refused[0].Kind != honeyant.Invalid {
		b.TB.Errorf("a journal that reuses a number: %+v, %v", r, err)
	}
}

// JSON has no year after 9999. One such entry would fail a whole list.
func (b *bareClient) keepsListsReadable() {
	const v = honeyant.MainVolume
	ctx, far := b.TB.Context(), honeyant.Time{Sec: 1 << 40}
	mustAll(b.Cluster, sim.Files{Host: b.Host(1)}.Put(ctx, "dated", []byte("x")))
	removal := meta.JournalRecord{Now: far, Op: &meta.Unlink{Volume: v, Parent: honeyant.RootIno, Name: "dated"}}
	seen, err := meta.Do(ctx, b.admin, &meta.GetAttr{Volume: v, Ino: b.ino("dated")})
	mustAll(b.Cluster, err)
	b.fails(b.session, honeyant.NotPermitted,
		&meta.Flush{Volume: v, Records: []meta.JournalRecord{removal}, Premises: []meta.Premise{{Subject: meta.SeenAs(&seen.Attr)}}},
		&meta.NoteLosses{Losses: []record.Loss{{Kind: record.LossWrite, Node: 2, At: far}}},
		&meta.NoteLosses{Losses: []record.Loss{{Kind: record.LossWrite, Node: 2, First: honeyant.Time{Sec: -far.Sec}}}})
	sim.Sleep(10 * time.Second)
	for name, params := range map[string]any{"losses.ls": nil, "trash.ls": handlers.TrashRequest{Limit: 10}} {
		if err := b.Host(1).Command(name, params, new(any)); err != nil {
			b.TB.Errorf("%s: %v", name, err)
		}
	}
}

func (b *bareClient) keepsChunks() {
	c, ctx, m := b.Cluster, b.TB.Context(), *b.Host(1).Node().Map()
	chunks := replica.New(replica.Options{Network: b.net, Map: func() *honeyant.Map { return &m }, Self: 2})
	defer chunks.Close()
	extents, err := meta.Do(ctx, b.admin, &meta.Extents{Volume: honeyant.MainVolume, Ino: b.ino("f"), Length: 1000})
	mustAll(c, err)
	ref, stores := extents.Chunks[0], []honeyant.StoreID{1}
	put := func(session honeyant.SessionID, counter uint64) error {
		_, err := chunks.Write(ctx, honeyant.NewChunkID(m.Incarnation, session, counter), []byte("other"), stores, nil)
		return err
	}
	_, err = b.session.Do(ctx, &meta.Settle{LowWater: 10})
	mustAll(c, err, put(b.session.ID(), 10), chunks.Recheck(ctx, ref.ID, ref.Replicas[0]))
	wantKind(c, "a settled ID", put(b.session.ID(), 9), honeyant.Unavailable)
	wantKind(c, "another's ID", put(ref.ID.Session(), 1000), honeyant.Unavailable)
	wantKind(c, "a backup's ID", put(honeyant.BackupSession, 1), honeyant.NotPermitted)
	wantKind(c, "a deletion", chunks.Delete(ctx, 1, ref.ID, ref.Replicas[0].Generation), honeyant.NotPermitted)
	wantKind(c, "another's sync log", chunks.SyncLogs().Remove(ctx, ref.ID, stores), honeyant.Unavailable)

	backup := ref
	backup.ID = honeyant.NewChunkID(m.Incarnation, honeyant.BackupSession, 1)
	if err := chunks.Read(ctx, backup, make([]byte, 1), 0); !strings.Contains(fmt.Sprint(err), "a client only") {
		b.TB.Errorf("a read of a backup: %v", err)
	}
	m.Incarnation++
	wantKind(c, "a later incarnation", chunks.Read(ctx, ref, make([]byte, 1), 0), honeyant.Unavailable)
	m.Incarnation--
	mustAll(c, chunks.Read(ctx, ref, make([]byte, 1), 0))
}

func (b *bareClient) refusesProtocols() {
	ctx := b.TB.Context()
	for _, m := range []rpc.Method{cluster.MethodVault, cluster.MethodMap, cluster.MethodJoin} {
		_, err := b.control.Call(ctx, 1, m, nil)
		wantKind(b.Cluster, fmt.Sprint("method ", m), err, honeyant.NotPermitted)
	}
	for _, p := range []rpc.Proto{rpc.ProtoRaft, rpc.ProtoMirror, rpc.ProtoBench, rpc.ProtoCache} {
		conn, err := b.net.Dial(ctx, b.Host(1).Addr, 1, p)
		mustAll(b.Cluster, err)
		_ = conn.SetReadDeadline(time.Now().Add(100 * time.Millisecond)) // it may be closed already
		if _, err := conn.Read(make([]byte, 1)); err == nil || errors.Is(err, os.ErrDeadlineExceeded) {
			b.TB.Errorf("%s stays open: %v", p, err)
		}
		conn.Close()
	}
}

func (b *bareClient) doubtsHeartbeats() {
	identity, err := cluster.LoadIdentity(config.Layout(b.Host(2).Dir()).Identity())
	mustAll(b.Cluster, err)
	later := *b.Host(1).Node().Map()
	later.Incarnation++
	agent, err := cluster.NewAgent(cluster.AgentOptions{Identity: identity, Calls: b.control, First: &later, Self: cluster.Member{Zone: "far"},
		Report: func() cluster.Report {
			return cluster.Report{Version: "bare", Feature: uint32(wire.Newest), Stores: []cluster.StoreUsage{{ID: 1, Path: "/forged"}}}
		}})
	mustAll(b.Cluster, err)
	agent.Start()
	defer agent.Close()
	sim.Sleep(5 * time.Second)
	mustAll(b.Cluster, b.Host(1).Node().Fault())
	if n := nodeIn(status(b.Cluster), 2); n.Version != "bare" || n.Zone != "" || n.CapacityBytes != 0 {
		b.TB.Errorf("%+v", n)
	}
}
