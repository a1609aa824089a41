// This file opens single contents for visitors. They share a store's index for a while, since each
// reading of it costs as much as the store has contents.

package manifest

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"sync"
	"time"
)

// indexLife bounds the time for which an index takes memory, and its store stays open.
const indexLife = 10 * time.Second

// sharedStores has a *sharedStore for each directory.
var sharedStores sync.Map

type sharedStore struct {
	mu       sync.Mutex
	contents *Contents // or nil
}

// OpenStored opens a content by the path that it has as a file.
func OpenStored(name string) (fs.File, error) {
	dir, sum := filepath.Split(name)
	f, err := os.OpenInRoot(dir, sum)
	if err == nil {
		return f, nil
	}
	if !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	found, _ := sharedStores.LoadOrStore(dir, &sharedStore{})
	s := found.(*sharedStore)
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.contents == nil {
		store, err := os.OpenRoot(dir)
		if err != nil {
			return nil, err
		}
		s.contents = ContentsOf(store)
		time.AfterFunc(indexLife, s.close)
	}
	return s.contents.OpenPacked(sum)
}

func (s *sharedStore) close() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.contents.Close()
	_ = s.contents.store.Close() // it was only read
	s.contents = nil
}
