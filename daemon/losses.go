package daemon

import (
	"context"
	"fmt"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/daemon/lossbook"
	"github.com/honeyant/honeyant/meta/record"
)

// noteOffline notes losses while no daemon has the book of dir open. The next one delivers them.
func noteOffline(fs vfs.FS, dir string, losses ...record.Loss) error {
	book := lossbook.Open(lossbook.Options{FS: fs, Dir: dir})
	book.Note(losses...)
	if err := book.Save(context.Background()); err != nil {
		return honeyant.E("node.NoteLoss", honeyant.Internal, dir, err)
	}
	return nil
}

// rollback is the loss of changes to the metadata. Nothing knows any more which files they were of.
func rollback(node honeyant.NodeID, detail string) record.Loss {
	return record.Loss{Kind: record.LossRollback, Node: node, Ino: honeyant.RootIno, Path: "/", Detail: detail}
}

// backTo is the rollback of a restore.
func backTo(node honeyant.NodeID, made time.Time) record.Loss {
	l := rollback(node, fmt.Sprintf("the backup of %s UTC was restored; all changes after it are gone", made.UTC().Format(time.DateTime)))
	l.First = honeyant.TimeOf(made)
	return l
}

// losses returns the rollback of a promotion, unless no other copy can have had more.
func (p *Promotion) losses() []record.Loss {
	switch {
	case p.damaged:
		return []record.Loss{rollback(p.Node, fmt.Sprintf("%s was promoted with a damaged log; the changes that could not be read are gone", p.Node))}
	case len(p.Others) > 0 || p.past.Ahead != 0 || p.past.Refilling:
		return []record.Loss{rollback(p.Node, fmt.Sprintf("%s was promoted; if another machine had later changes, they are gone", p.Node))}
	}
	return nil
}
