// Package links keeps the links by which strangers reach a file or folder of a drive. The registry
// holds them, so every gateway knows them.
//
// Invariants: a link's key has only a hash of its token, because the leader logs keys. It grants
// nothing by itself: a gateway checks its maker and its file at each use.
package links

import (
	"crypto/sha256"
	"encoding/hex"
	"net/url"
	"path"
	"strings"
	"time"

	"github.com/honeyant/honeyant/api/accounts"
)

// Prefix begins the path of each link's URL. No door serves a name .honeyant.
const Prefix = "/.honeyant/link/"

// Kind is what a link lets its visitors do.
type Kind string

// The kinds.
const (
	File    Kind = "file"    // read a file
	Folder  Kind = "folder"  // list and read a folder
	Collect Kind = "collect" // add files to a folder
)

// Link is a stored link. Its token and hash are secrets.
type Link struct {
	Token string `json:"token"`
	Site  string `json:"site"`  // such as https://files.example.org
	Drive string `json:"drive"` // the site's directory; only drives of that one serve the link

	User   string `json:"user,omitempty"` // its maker; "" for the colony's operator
	UserID string `json:"user_id,omitempty"`

	Path     string   `json:"-"` // from the volume's root, without symlinks
	Kind     Kind     `json:"kind"`
	Identity Identity `json:"identity"`

	// Dir is the inode of the folder, or of the file's, whose moves Path follows. Links from before
	// format level 7 have none: their makers may have moved a folder to end them.
	Dir uint64 `json:"dir,omitempty"`
	// MovedFrom is the path at its making, if Path is another now.
	MovedFrom string `json:"-"`
	// ByName makes it a link to whatever file has its name in Dir.
	ByName bool `json:"by_name,omitempty"`

	// Exposed lets it collect files in a folder that a site publishes. It needs level 9.
	Exposed bool `json:"exposed,omitempty"`

	Created time.Time `json:"created"`
	Expires time.Time `json:"expires"`
	Hash    string    `json:"hash,omitempty"` // bcrypt; "" without a password

	Size  int64 `json:"size,omitempty"` // the bytes and files that it may collect
	Files int   `json:"files,omitempty"`
}

// IDOf returns the ID of the link with a token.
func IDOf(token string) string {
	sum := sha256.Sum256([]byte(token))
	return hex.EncodeToString(sum[:16])
}

// ID names the link without giving access to it.
func (l Link) ID() string { return IDOf(l.Token) }

// URL ends with a file's name, for `curl -O`, unless a password guards that.
func (l Link) URL() string {
	folder := l.Site + Prefix + l.Token + "/"
	if l.Kind != File || l.Hash != "" {
		return folder
	}
	return folder + url.PathEscape(path.Base(l.Path))
}

// MadeBy reports whether a is the link's maker, and not another user of that name.
func (l Link) MadeBy(a accounts.Account) bool {
	return l.User != "" && l.User == a.Name && l.UserID == a.ID && !a.Removed
}

// Expired reports whether the link's time is over.
func (l Link) Expired() bool { return !time.Now().Before(l.Expires) }

// SplitPath returns the token in the path of a URL, and what follows it and its slash.
func SplitPath(urlPath string) (token, rest string) {
	_, below, _ := strings.Cut(urlPath, Prefix)
	token, rest, _ = strings.Cut(below, "/")
	return token, rest
}

// tokenLength is that of rand.Text: 130 bits.
const tokenLength = 26

// IsToken reports whether text has the form of a token.
func IsToken(text string) bool {
	return len(text) == tokenLength && strings.Trim(text, "abcdefghijklmnopqrstuvwxyz234567") == ""
}

func within(p, dir string) bool { return strings.HasPrefix(p+"/", strings.TrimSuffix(dir, "/")+"/") }
