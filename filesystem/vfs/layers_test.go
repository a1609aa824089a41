package vfs_test

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// The layers within the two large packages, from the bottom up. A layer has one or more parts, and
// a part is a list of files. A file may use its own part and the layers below. Files that are not
// listed form the top layer.
var layers = map[string][][]string{
	".": {
		{"options flags background counters removed recent_names synclog_lost", "dirty_runs", "readahead"},
		{"call"},
		{"inode inode_attr inode_open changes expect queue lane stalled closed_load mapped synclog_file"},
		{"policies lazy_names credit claim admission quota quota_usage"},
		{"loader neighbours reader", "place upload flusher closed_files packer commit conflict closed_order closed_pace writeback flush waiting charged buffer append close sync_since synclog synclog_keeper synclog_rollback"},
		{"names", "lock lock_order lock_pace lock_pages lock_wait wal_index"},
	},
	"metacache": {
		{"options ops inodes put", "refusals", "recent"},
		{"invalidate", "hitrate cached"},
		{"runs", "batch", "usage pace", "removals", "record journal order pass ledger request"},
		{"held opening"},
		{"cache contents answer learn change patch downgrade xattrs"},
		{"leases", "prefetch tree", "siblings", "return return_deleted recall"},
		{"evict", "take ahead await"},
		{"flusher lost retake full flush late carry unagreed aside aside_spread lost_name revived"},
		{"apply"},
	},
}

func TestFilesKeepTheirLayers(t *testing.T) {
	for dir, table := range layers {
		type place struct{ layer, part int }
		places := map[string]place{}
		for l, parts := range table {
			for p, part := range parts {
				for _, name := range strings.Fields(part) {
					places[filepath.Join(dir, name+".go")] = place{l - len(table), p} // the top is 0
				}
			}
		}
		paths, fset, uses := references(t, dir)
		for path := range places {
			if !slices.Contains(paths, path) {
				t.Errorf("%s is listed, but does not exist", path)
			}
		}
		for id, object := range uses {
			at, declared := fset.Position(id.Pos()), fset.Position(object.Pos()).Filename
			if from, to := places[at.Filename], places[declared]; declared != "" && from != to && to.layer >= from.layer {
				t.Errorf("%s uses %s of %s, which is not in a lower layer", at, id.Name, declared)
			}
		}
	}
}

// references resolves the names that a package declares itself.
func references(t *testing.T, dir string) (paths []string, _ *token.FileSet, _ map[*ast.Ident]types.Object) {
	paths, err := filepath.Glob(filepath.Join(dir, "*.go"))
	if err != nil {
		t.Fatal(err)
	}
	paths = slices.DeleteFunc(paths, func(path string) bool { return strings.HasSuffix(path, "_test.go") })
	fset, files := token.NewFileSet(), []*ast.File(nil)
	for _, path := range paths {
		f, err := parser.ParseFile(fset, path, nil, 0)
		if err != nil {
			t.Fatal(err)
		}
		files = append(files, f)
	}
	info := &types.Info{Uses: map[*ast.Ident]types.Object{}}
	// Without an importer this is fast, and only the imported names stay unresolved.
	_, _ = (&types.Config{Error: func(error) {}}).Check(dir, fset, files, info)
	if len(info.Uses) == 0 {
		t.Fatalf("%s: no name was resolved", dir)
	}
	return paths, fset, info.Uses
}
