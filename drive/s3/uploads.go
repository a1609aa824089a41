package s3

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/rclone/gofakes3"

	"github.com/honeyant/honeyant/drive/access"
)

// liveUploads returns the IDs of the bucket's uploads, oldest first, and removes idle ones.
func (b bucketDir) liveUploads() ([]string, error) {
	ids, err := b.root.Names(access.Uploads)
	oldest := time.Now().Add(-uploadLife)
	young := fmt.Sprintf("%016x", oldest.UnixNano())
	return slices.DeleteFunc(ids, func(id string) bool {
		if id > young {
			return uploadDir(id) == planName
		}
		info, err := b.root.Lstat(uploadDir(id))
		return err == nil && info.ModTime().Before(oldest) && !b.hasRule(id) && b.removeUpload(uploadDir(id)) == nil
	}), unlessGone(err)
}

// hasRule reports whether a lifecycle rule says how long an upload stays.
func (b bucketDir) hasRule(id string) bool {
	m, err := b.readManifest(id)
	rules, _ := b.rules()
	_, rule := rules.end(uploadDays, m.Key, m.Began)
	return err == nil && rule != ""
}

func (c *call) listUploads() error {
	limit, err := c.number("max-uploads", maxPage, maxPage)
	if err != nil {
		return err
	}
	ids, err := c.liveUploads()
	if err != nil {
		return err
	}
	result := gofakes3.ListMultipartUploadsResult{
		Bucket: c.bucket, Prefix: c.query.Get("prefix"), Delimiter: c.query.Get("delimiter"), MaxUploads: int64(limit),
		KeyMarker: c.query.Get("key-marker"), UploadIDMarker: gofakes3.UploadID(c.query.Get("upload-id-marker")),
	}
	type item = gofakes3.ListMultipartUploadItem
	order := func(a, b item) int { return cmp.Or(cmp.Compare(a.Key, b.Key), cmp.Compare(a.UploadID, b.UploadID)) }
	marker := item{Key: result.KeyMarker, UploadID: cmp.Or(result.UploadIDMarker, beyond)}
	var all []item
	for _, id := range ids {
		m, err := c.readManifest(id)
		if err == errNoUpload {
			continue
		}
		if err := cmp.Or(err, c.Step()); err != nil {
			return err
		}
		if !c.root.Owns(m.Key) {
			continue
		}
		u := item{Key: m.Key, UploadID: gofakes3.UploadID(id), Initiated: gofakes3.NewContentTime(m.Began)}
		if common := commonPrefix(m.Key, result.Prefix, result.Delimiter); common != "" {
			u = item{Key: common}
		}
		if strings.HasPrefix(u.Key, result.Prefix) && order(u, marker) > 0 {
			all = append(all, u)
		}
	}
	slices.SortFunc(all, order)
	all = slices.Compact(all)
	result.IsTruncated = len(all) > limit
	for _, u := range all[:min(limit, len(all))] {
		result.NextKeyMarker, result.NextUploadIDMarker = u.Key, u.UploadID
		if u.UploadID == "" {
			result.CommonPrefixes = append(result.CommonPrefixes, gofakes3.CommonPrefix{Prefix: u.Key})
		} else {
			result.Uploads = append(result.Uploads, u)
		}
	}
	return c.reply("ListMultipartUploadsResult", result)
}

func (u *upload) listParts() error {
	page, err := u.newPartsPage()
	if err != nil {
		return err
	}
	names, err := u.root.Names(u.parts)
	if err != nil {
		return err
	}
	for _, name := range names {
		number, err := strconv.Atoi(name)
		if err != nil || !page.wants(number) {
			continue
		}
		o, err := u.object(partName(u.parts, number))
		if err != nil {
			return err
		}
		page.Part = append(page.Part, listedPart{number, modified(o.info), o.ETag, o.Size, checksumElements(o.Checksums)})
	}
	result := struct {
		Bucket, Key, UploadId, StorageClass string
		ChecksumAlgorithm, ChecksumType     string `xml:",omitempty"`
		partsPage
	}{Bucket: u.bucket, Key: u.key, UploadId: u.query.Get("uploadId"), StorageClass: string(gofakes3.StorageStandard), partsPage: page}
	if u.Sum.Header != "" {
		result.ChecksumAlgorithm, result.ChecksumType = algorithmOf(u.Sum.Header), u.Sum.kind()
	}
	u.tellAbort(u.manifest)
	return u.reply("ListPartsResult", result)
}
