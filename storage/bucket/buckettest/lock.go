package buckettest

import (
	"bytes"
	"encoding/xml"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/honeyant/honeyant/storage/bucket"
)

// versionsPerPage is small and odd, so that pages end amid the versions of a key.
const versionsPerPage = 37

// version is one version in a bucket with Object Lock.
type version struct {
	object
	id      int
	deleted bool
	lock    bucket.Lock
}

// EnableLock turns on versions and Object Lock, or changes the default retention.
func (s *Server) EnableLock(r bucket.Retention) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.versions == nil {
		s.versions = map[string][]*version{}
		for key, o := range s.objects {
			s.push(key, &version{object: o})
		}
	}
	s.retention = r
}

// Renewals returns how often the lock of a stored version was set.
func (s *Server) Renewals() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.renewals
}

// push adds the newest version of a key. The caller holds mu.
func (s *Server) push(key string, v *version) {
	s.lastVersion++
	v.id = s.lastVersion
	s.setVersions(key, slices.Insert(s.versions[key], 0, v))
}

func (s *Server) setVersions(key string, all []*version) {
	s.versions[key] = all
	delete(s.objects, key)
	if len(all) == 0 {
		delete(s.versions, key)
	} else if !all[0].deleted {
		s.objects[key] = all[0].object
	}
}

// serveVersions answers the requests that Object Lock changes, and reports whether r was one.
func (s *Server) serveVersions(w http.ResponseWriter, r *http.Request) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	_, key := split(r)
	q := r.URL.Query()
	now := s.now().Truncate(time.Second)
	switch {
	case s.versions == nil && q.Has("object-lock"):
		refuse(w, http.StatusNotFound, "ObjectLockConfigurationNotFoundError")
	case s.versions == nil && q.Has("versions"):
		refuse(w, http.StatusNotImplemented, "NotImplemented")
	case q.Has("object-lock"):
		fmt.Fprintf(w, "<ObjectLockConfiguration><ObjectLockEnabled>Enabled</ObjectLockEnabled><Rule><DefaultRetention>"+
			"<Mode>%s</Mode><Days>%d</Days></DefaultRetention></Rule></ObjectLockConfiguration>", s.retention.Mode, s.retention.Days)
	case q.Has("versions"):
		s.listVersions(w, q)
	case s.versions == nil, key == "":
		return false
	case r.Method == http.MethodPut && !q.Has("retention"):
		s.putVersion(w, r, key, now)
	case r.Method == http.MethodDelete && !q.Has("versionId"):
		s.push(key, &version{object: object{modified: now}, deleted: true})
		w.Header().Set("X-Amz-Delete-Marker", "true")
		w.WriteHeader(http.StatusNoContent)
	default:
		s.serveVersion(w, r, key, q.Get("versionId"))
	}
	return true
}

func (s *Server) putVersion(w http.ResponseWriter, r *http.Request, key string, now time.Time) {
	data, err := io.ReadAll(r.Body)
	v := &version{object: object{data, etagOf(data), now}, lock: bucket.Lock{Mode: s.retention.Mode, Until: now.Add(s.retention.Period())}}
	if mode := r.Header.Get("X-Amz-Object-Lock-Mode"); err == nil && mode != "" {
		v.lock.Mode = mode
		v.lock.Until, err = time.Parse(time.RFC3339, r.Header.Get("X-Amz-Object-Lock-Retain-Until-Date"))
	}
	if err != nil || r.Header.Get("Content-MD5") == "" {
		refuse(w, http.StatusBadRequest, "InvalidRequest")
		return
	}
	s.push(key, v)
	w.Header().Set("ETag", v.etag)
}

// serveVersion reads, deletes or locks a version; without an ID, the newest.
func (s *Server) serveVersion(w http.ResponseWriter, r *http.Request, key, id string) {
	i := slices.IndexFunc(s.versions[key], func(v *version) bool { return id == "" || id == strconv.Itoa(v.id) })
	if i < 0 {
		refuse(w, http.StatusNotFound, "NoSuchKey")
		return
	}
	v := s.versions[key][i]
	w.Header().Set("X-Amz-Version-Id", strconv.Itoa(v.id))
	switch {
	case r.Method == http.MethodDelete && v.locked(s.now()):
		refuse(w, http.StatusForbidden, "AccessDenied")
	case r.Method == http.MethodDelete:
		s.setVersions(key, slices.Delete(s.versions[key], i, i+1))
		w.WriteHeader(http.StatusNoContent)
	case v.deleted:
		refuse(w, http.StatusNotFound, "NoSuchKey")
	case r.Method == http.MethodPut:
		s.retain(w, r, v)
	default:
		if v.lock.Mode != "" {
			w.Header().Set("X-Amz-Object-Lock-Mode", v.lock.Mode)
			w.Header().Set("X-Amz-Object-Lock-Retain-Until-Date", v.lock.Until.Format(time.RFC3339))
		}
		w.Header().Set("ETag", v.etag)
		http.ServeContent(w, r, "", v.modified, bytes.NewReader(v.data))
	}
}

func (v *version) locked(now time.Time) bool { return now.Before(v.lock.Until) }

func (s *Server) retain(w http.ResponseWriter, r *http.Request, v *version) {
	var asked struct {
		Mode  string
		Until time.Time `xml:"RetainUntilDate"`
	}
	switch err := xml.NewDecoder(r.Body).Decode(&asked); {
	case err != nil, asked.Mode == "":
		refuse(w, http.StatusBadRequest, "MalformedXML")
	case v.locked(s.now()) && (asked.Mode != v.lock.Mode || asked.Until.Before(v.lock.Until)):
		refuse(w, http.StatusForbidden, "AccessDenied")
	default:
		v.lock = bucket.Lock(asked)
		s.renewals++
		if s.playing().Redates {
			v.modified = time.Now().UTC().Truncate(time.Second)
		}
	}
}

func (s *Server) listVersions(w io.Writer, q url.Values) {
	fmt.Fprint(w, "<ListVersionsResult><EncodingType>url</EncodingType>")
	defer fmt.Fprint(w, "</ListVersionsResult>")
	after := q.Get("key-marker")
	below, _ := strconv.Atoi(q.Get("version-id-marker"))
	listed := 0
	for _, key := range slices.Sorted(maps.Keys(s.versions)) {
		for _, v := range s.versions[key] {
			if !strings.HasPrefix(key, q.Get("prefix")) || key < after || key == after && v.id >= below {
				continue
			}
			element := "Version"
			if v.deleted {
				element = "DeleteMarker"
			}
			fmt.Fprintf(w, "<%s><Key>%s</Key><VersionId>%d</VersionId><LastModified>%s</LastModified><ETag>%s</ETag><Size>%d</Size><IsLatest>%t</IsLatest></%[1]s>",
				element, url.QueryEscape(key), v.id, v.modified.Format(time.RFC3339), v.etag, len(v.data), v == s.versions[key][0])
			listed++
			if listed == versionsPerPage {
				fmt.Fprintf(w, "<IsTruncated>true</IsTruncated><NextKeyMarker>%s</NextKeyMarker><NextVersionIdMarker>%d</NextVersionIdMarker>", url.QueryEscape(key), v.id)
				return
			}
		}
	}
}
