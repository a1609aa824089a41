// A gateway shows the trash of one path as that path's earlier versions. Only the daemon's user
// can read them, so other gateways get fs.ErrPermission.

package door

import (
	"context"
	"time"

	"github.com/honeyant/honeyant/internal/parse"
	"github.com/honeyant/honeyant/meta/record"
)

// History answers a query about a name below the directory. Its names are not escaped.
func (t *Trash) History(ctx context.Context, q record.TrashQuery) (page record.TrashPage, err error) {
	q.Dir, q.Name = parse.EscapePath(t.dir), parse.EscapePath(q.Name)
	err = HistoryMethod.Call(ctx, t.call, q, &page)
	for i := range page.Entries {
		e := &page.Entries[i]
		e.Name, e.Place = parse.UnescapePath(e.Name), parse.UnescapePath(e.Place)
	}
	return page, err
}

// Retention returns how long the trash would keep the file of that name; 0 if not at all.
func (t *Trash) Retention(ctx context.Context, name string) (keep time.Duration, err error) {
	err = RetentionMethod.Call(ctx, t.call, record.TrashQuery{Dir: parse.EscapePath(t.dir), Name: parse.EscapePath(name)}, &keep)
	return keep, err
}
