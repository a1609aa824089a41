package s3

import (
	"errors"
	"net/http"
	"path"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/rclone/gofakes3"

	"github.com/honeyant/honeyant/api/door"
	"github.com/honeyant/honeyant/drive/access"
	"github.com/honeyant/honeyant/drive/served"
)

func (c *call) deleteObject() error {
	id := gofakes3.ObjectID{Key: c.key, ETag: c.r.Header.Get("If-Match"), LastModifiedTime: c.r.Header.Get("X-Amz-If-Match-Last-Modified-Time")}
	if text := c.r.Header.Get("X-Amz-If-Match-Size"); text != "" {
		size, err := strconv.ParseInt(text, 10, 64)
		if id.Size = &size; err != nil {
			return refuse(gofakes3.ErrInvalidArgument, "X-Amz-If-Match-Size is no number.")
		}
	}
	err := c.Step() // a client that gave up may have written a newer object since
	if err != nil {
		return err
	}
	if err := c.removeAndSync(id, c.dir.OnColony()); err != nil {
		return err
	}
	return c.done(http.StatusNoContent)
}

func (b bucketDir) removeAndSync(id gofakes3.ObjectID, onColony bool) error {
	// A condition must hold until the removal is durable, so such a removal has to wait.
	if id == (gofakes3.ObjectID{Key: id.Key}) && !strings.HasSuffix(id.Key, "/") && onColony {
		if folder, err := b.root.Sub(path.Dir(id.Key)); err == nil { // otherwise remove says why
			defer folder.Close()
			return b.removePlain(folder, id.Key)
		}
	}
	if err := b.remove(id); err != nil {
		return err
	}
	return b.tidy(path.Dir(id.Key))
}

// removePlain deletes a key from its folder on a colony, in one commit with other requests. A
// removal that waited for the leader would keep its folder locked meanwhile.
func (b bucketDir) removePlain(folder *access.View, key string) error {
	change := served.BeginChange()
	defer change.End()
	if err := b.root.MayRemove(key); unlessGone(err) != nil {
		return err
	} else if err != nil { // another request has removed it, and may not have synced yet
		return b.tidy(path.Dir(key))
	}
	dir, err := folder.OpenDir(".") // its sync reports what is lost from now on
	if pruned(err) {
		return b.tidy(path.Dir(key))
	}
	if err != nil {
		return err
	}
	defer dir.Close()
	door.Batch(dir, func() {
		err = b.ifUnchanged(key, nil, func() error { return bucketDir{root: folder}.unlink(path.Base(key)) })
	})
	if err != nil {
		return err
	}
	if path.Dir(key) != "." && isEmpty(dir) {
		prune(b.root, path.Dir(key))
	}
	change.Gather()
	return dir.Sync() // on a colony that covers the parents too
}

func (c *call) deleteObjects() error {
	var request gofakes3.DeleteRequest
	if err := c.decode(document{"Delete", maxList, maxPage + 1}, &request); err != nil { // and Quiet
		return err
	}
	if len(request.Objects) > maxPage {
		return refuse(gofakes3.ErrMalformedXML, "A request may delete %d keys.", maxPage)
	}
	var result gofakes3.MultiDeleteResult
	for i, err := range c.removeAll(request.Objects) {
		o := request.Objects[i]
		if err != nil {
			f := explain(err)
			if f.ours() {
				c.partly = err
			}
			result.Error = append(result.Error, gofakes3.ErrorResult{Key: o.Key, Code: f.code, Message: f.message})
		} else if !request.Quiet {
			result.Deleted = append(result.Deleted, gofakes3.ObjectID{Key: o.Key, VersionID: o.VersionID})
		}
	}
	return c.reply("DeleteResult", result)
}

// remove deletes a key if it exists. A directory is left to prune.
func (b bucketDir) remove(o gofakes3.ObjectID) error {
	if err := checkKey(o.Key); err != nil {
		return err
	}
	if o.VersionID != "" && o.VersionID != "null" {
		return refuse(gofakes3.ErrNotImplemented, "A deletion takes no version.")
	}
	meets, err := deletable(o)
	if err != nil {
		return err
	}
	if err := b.root.MayRemove(o.Key); err != nil {
		return unlessGone(err)
	}
	err = b.ifUnchanged(o.Key, meets, func() error { return b.unlink(o.Key) })
	if err != nil && o.ETag == "" && explain(err).code == gofakes3.ErrNoSuchKey { // only an ETag needs an object
		return nil
	}
	return err
}

// unlink removes a key's file, or takes the mark off its directory.
func (b bucketDir) unlink(key string) error {
	name, folder := strings.CutSuffix(key, "/")
	info, err := b.root.Lstat(name)
	switch {
	case err != nil, info.IsDir() != folder:
	case folder:
		err = b.mark(name, record{Implied: true})
	default:
		err = b.root.Remove(name)
	}
	if served.Missing(err) || errors.Is(err, syscall.ESTALE) {
		return nil
	}
	return err
}

// deletable returns what an object must meet to be deleted, or nil.
func deletable(id gofakes3.ObjectID) (func(*object) bool, error) {
	if id.ETag == "" && id.Size == nil && id.LastModifiedTime == "" {
		return nil, nil
	}
	at, err := http.ParseTime(id.LastModifiedTime)
	if err != nil {
		at, err = time.Parse(time.RFC3339, id.LastModifiedTime)
	}
	if err != nil && id.LastModifiedTime != "" {
		return nil, refuse(gofakes3.ErrInvalidArgument, "The time of the last change is no date.")
	}
	return func(o *object) bool {
		return (id.ETag == "" || matches(id.ETag, o.ETag)) && (id.Size == nil || *id.Size == o.Size) &&
			(id.LastModifiedTime == "" || at.Unix() == o.info.ModTime().Unix())
	}, nil
}
