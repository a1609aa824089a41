package torture

import (
	"bytes"
	"encoding/binary"
	"errors"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"syscall"

	"github.com/honeyant/honeyant/api"
)

const (
	segmentFiles = "store/*.seg"
	logFiles     = "raft/log/*.log"
	tableFiles   = "meta/db-[0-9]*/*.sst" // not those that only a backup's checkpoint holds
)

// damage is a flipped bit that the victim must notice.
type damage struct {
	table  string // the file, if the database may drop it unread
	logged int    // the length of the daemon's log before
}

var saysDamaged = regexp.MustCompile(`\.damaged-|metadata (on this machine )?is damaged`)

// flipAnywhere may hit what nobody needs, or the last write, which looks like a power cut.
func flipAnywhere(r *round, pattern string) {
	r.note("flipped: %s", r.victim.FlipBit(pattern, r.chance))
}

func (r *round) flipAt(path string, offset int) {
	r.note("flipped, and must be noticed: %s", r.victim.FlipBitAt(path, offset, r.chance))
	log, err := os.ReadFile(r.victim.Log)
	r.Must(err)
	r.damage = &damage{logged: len(log)}
}

func (r *round) victimFiles(pattern string) []string {
	paths, err := filepath.Glob(filepath.Join(r.victim.Dir, pattern))
	r.Must(err)
	return paths
}

// aimed decides whether to damage what matters. Of more than three machines, some keep no metadata.
func (r *round) aimed() bool { return (r.sharp || r.chance.IntN(4) > 0) && len(r.Machines) <= 3 }

// flipLog damages one of the last writes that were synced: the easiest to take for a torn one.
func flipLog(r *round) {
	const unsure, near = 2, 10 // of the last batches
	if paths := r.victimFiles(logFiles); r.aimed() && len(paths) > 0 {
		newest := paths[len(paths)-1]
		if all := r.batches(newest); len(all) > unsure {
			b := pick(r.chance, all[max(0, len(all)-unsure-near):len(all)-unsure])
			r.flipAt(newest, b.at+r.chance.IntN(b.size))
			return
		}
	}
	flipAnywhere(r, logFiles)
}

// flipFiles damages the victim's copies of some files that only the audit will read.
func (r *round) flipFiles() (flipped bool) {
	const most, sample = 5, 32
	r.Must(r.history.update())
	left := most
	for _, path := range r.victimFiles(segmentFiles) {
		data, _ := os.ReadFile(path) // the daemon may have removed it
		for _, o := range r.history.ops[r.first:] {
			if size, _ := sizeOf(o.Value); left == 0 || o.Workload != steady.name || !o.succeeded() || size < leastSmall {
				continue
			}
			if at := bytes.Index(data, content(o.Value)[:sample]); at >= 0 {
				r.note("flipped in %s: %s", o.Key, r.victim.FlipBitAt(path, at+sample, r.chance))
				left--
			}
		}
	}
	return left < most
}

type span struct{ at, size int }

// batches returns the first chunk of each batch in a write-ahead log. Pebble's package record
// describes the format.
func (r *round) batches(path string) (all []span) {
	const block, shortHeader, longHeader, shortTypes, longTypes = 32 << 10, 11, 19, 5, 9
	data, err := os.ReadFile(path)
	r.Must(err)
	number, _ := strconv.Atoi(strings.TrimSuffix(filepath.Base(path), ".log"))
	for at := 0; at+longHeader <= len(data); {
		if left := block - at%block; left < longHeader {
			at += left
			continue
		}
		size, kind := shortHeader+int(binary.LittleEndian.Uint16(data[at+4:])), data[at+6]
		if kind < shortTypes || int(binary.LittleEndian.Uint32(data[at+7:])) != number {
			break
		}
		if kind >= longTypes {
			size += longHeader - shortHeader
		}
		if (kind-shortTypes)%4 < 2 { // a whole batch, or its first part
			all = append(all, span{at, size})
		}
		at += size
	}
	return all
}

// ballast is files that lie in the metadata, and that only audits read.
var ballast = workload{name: "ballast", prepare: writeBallast, audit: auditBallast}

const ballastFiles = 100

// ballastVersions returns versions whose files are small enough for the metadata.
func ballastVersions() (all []int64) {
	for version := int64(1); len(all) < ballastFiles; version++ {
		if size, _ := sizeOf(version); size > 2000 && size < 4000 {
			all = append(all, version)
		}
	}
	return all
}

func writeBallast(p *program) (err error) {
	for _, version := range ballastVersions() {
		err = errors.Join(err, writeSynced(p.path(p.key(version)), content(version)))
	}
	return err
}

func auditBallast(p *program) {
	for _, version := range ballastVersions() {
		p.do(op{Do: other, Key: p.key(version)}, func(o *op) (err error) {
			if o.Value, err = readVersion(p.path(o.Key)); err == nil && o.Value != version {
				err = violated("it is gone")
			}
			return err
		})
	}
}

// needTable gives the victim a table of which a follower reads hardly anything by itself. A daemon
// writes its memory to one for a backup, and when it stops.
func needTable(r *round) {
	r.prepare(ballast)
	if r.role == "leader" {
		r.victim.Call(callsEnd, "backup", "now") // if it fails, a smaller table is damaged
	} else {
		signalled(syscall.SIGHUP)(r)()
	}
}

// flipTable damages the first half of the largest table, where all bytes have a checksum.
func flipTable(r *round) {
	largest, size := "", int64(1)
	for _, path := range r.victimFiles(tableFiles) {
		if info, err := os.Stat(path); err == nil && info.Size() > size {
			largest, size = path, info.Size()
		}
	}
	if !r.aimed() || largest == "" {
		flipAnywhere(r, tableFiles)
		return
	}
	r.flipAt(largest, r.chance.IntN(int(size/2)))
	r.damage.table = largest
}

// noticed reports whether the victim has said that its metadata is damaged, or is rid of that.
func (r *round) noticed() bool {
	log, err := os.ReadFile(r.victim.Log)
	r.Must(err)
	return r.damage == nil || saysDamaged.Match(log[r.damage.logged:]) || r.damage.table != "" && !exists(r.damage.table)
}

// askFsck demands that fsck does not vouch for damaged metadata. It must do so twice, because it
// leaves out a machine that counts as down for a moment.
func (r *round) askFsck() {
	vouched := 0
	r.within(notice, func() bool {
		var report api.FsckReport
		_, err := r.healthy()[0].Ask(callsEnd, &report, "fsck")
		s, _ := r.healthy()[0].Status()
		up := slices.ContainsFunc(s.Nodes, func(n api.NodeStatus) bool { return n.Name == r.victim.Name && n.State == "up" })
		if r.noticed() {
			return true
		}
		if vouched++; err != nil || len(report.Faults)+len(report.StoresSkipped) > 0 || !up {
			vouched = 0
		}
		if vouched == 2 {
			r.found("fsck finds no fault, although the metadata of %s is damaged", r.victim.Name)
		}
		return false
	})
}

// awaitNotice lets the time pass in which status need not know of a damaged disk. A machine with
// damaged metadata must say so, with or without fsck. The audit then shows that it was refilled.
func (r *round) awaitNotice() {
	defer r.slowDown()()
	began := now()
	if (r.sharp || r.chance.IntN(2) == 0) && !r.noticed() {
		r.askFsck()
	}
	r.pass(notice + slack - r.clock.Since(began))
	if !r.within(notice+r.grace-slack, r.noticed) {
		r.found("%s goes on with damaged metadata, and does not say so", r.victim.Name)
	}
}
