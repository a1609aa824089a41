package metacache

import (
	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/meta"
)

// named is an inode. If name is set, it also stands for that entry of the directory.
type named struct {
	ino  honeyant.Ino
	name string
}

// InodeOf returns the inode that an operation names first, 0 if there is none.
func InodeOf(op meta.Op) honeyant.Ino {
	if all := namedBy(op); len(all) > 0 {
		return all[0].ino
	}
	return 0
}

// namedBy lists what an operation names.
func namedBy(op meta.Op) []named {
	switch op := op.(type) {
	case *meta.Make:
		return []named{{op.Parent, op.Name}}
	case *meta.Link:
		return []named{{op.Ino, ""}, {op.Parent, op.Name}}
	case *meta.Unlink:
		return []named{{op.Parent, op.Name}}
	case *meta.Rmdir:
		return []named{{op.Parent, op.Name}}
	case *meta.Rename:
		return []named{{op.OldParent, op.OldName}, {op.NewParent, op.NewName}}
	case *meta.SetAttr:
		return []named{{op.Ino, ""}}
	case *meta.SetXattr:
		return []named{{op.Ino, ""}}
	case *meta.RemoveXattr:
		return []named{{op.Ino, ""}}
	case *meta.Commit:
		return []named{{op.Ino, ""}}
	case *meta.EndLog:
		return []named{{op.Ino, ""}}
	case *meta.Allocate:
		return []named{{op.Ino, ""}}
	case *meta.Punch:
		return []named{{op.Ino, ""}}
	case *meta.Clone:
		return []named{{op.Src, ""}, {op.Dst, ""}}
	case *meta.Lookup:
		return []named{{op.Parent, op.Name}}
	case *meta.GetAttr:
		return []named{{op.Ino, ""}}
	case *meta.ReadDir:
		return []named{{op.Dir, ""}}
	case *meta.ReadLink:
		return []named{{op.Ino, ""}}
	case *meta.GetXattr:
		return []named{{op.Ino, ""}}
	case *meta.ListXattr:
		return []named{{op.Ino, ""}}
	case *meta.Extents:
		return []named{{op.Ino, ""}}
	case *meta.Open:
		return []named{{op.Ino, ""}}
	case *meta.Seek:
		return []named{{op.Ino, ""}}
	case *meta.GetLock:
		return []named{{op.Ino, ""}}
	}
	return nil
}

// nameMadeBy returns the name that op creates. ok is true only if op fails when the name exists.
func nameMadeBy(op meta.Op) (n named, ok bool) {
	switch op := op.(type) {
	case *meta.Make:
		return named{op.Parent, op.Name}, op.Exclusive && !op.Unnamed
	case *meta.Link:
		return named{op.Parent, op.Name}, true
	case *meta.Rename:
		return named{op.NewParent, op.NewName}, op.NoReplace
	}
	return named{}, false
}

// changesName reports whether an operation makes, moves or removes a name.
func changesName(op meta.Op) bool { return op.Code() == meta.CodeMake || mayLock(op) }

// mayLock reports whether programs can take or release a lock with an operation.
func mayLock(op meta.Op) bool {
	switch op.(type) {
	case *meta.Unlink, *meta.Rmdir, *meta.Rename:
		return true
	}
	_, makes := nameMadeBy(op)
	return makes
}

// isRemoval reports whether an operation only removes a name.
func isRemoval(op meta.Op) bool {
	return op.Code() == meta.CodeUnlink || op.Code() == meta.CodeRmdir
}

// makesPut reports whether an operation creates the file of an S3 put.
func makesPut(op meta.Op) bool {
	mk, ok := op.(*meta.Make)
	return ok && IsPut(mk.Name)
}

// namesFile reports whether an operation gives an existing file a name.
func namesFile(op meta.Op) bool {
	return op.Code() == meta.CodeLink || op.Code() == meta.CodeRename
}

// removes reports whether an operation removes its i-th name. The neighbouring files will probably
// be removed next.
func removes(op meta.Op, i int) bool {
	switch op.(type) {
	case *meta.Unlink, *meta.Rmdir, *meta.Rename:
		return i == 0
	}
	return false
}
