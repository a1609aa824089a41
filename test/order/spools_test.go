package order

// In a spool a name stands for a job. Whoever sees the name must find the whole job, and only one
// program may succeed in removing it.

import (
	"errors"
	"io/fs"
	"os"
	"strconv"
)

const (
	bulkRun  = 8 // so many changes of names in a row may be bulk work
	jobsDir  = "jobs"
	jobCount = 150
)

// jobSizes lie on both sides of what fits into the metadata, a pack and one write request.
var jobSizes = []int{100, 2000, 4097, 20_000, 150_000, 1_200_000}

// spool is a way to announce a file that has been closed. Each program has one directory for its
// files and one for the names, which its partner empties.
type spool struct {
	announce func(p *program, file, name string) (durable bool, err error)
	moves    bool // the name is the file
}

var (
	byRename = spool{moves: true, announce: func(_ *program, file, name string) (bool, error) {
		return true, os.Rename(file, name)
	}}
	byMarker = spool{announce: func(p *program, _, name string) (bool, error) {
		switch (p.Plan.Seed/8 + uint64(p.steps)) % 3 {
		case 0:
			return true, createExclusive(name)
		case 1:
			return true, mkdir(name)
		}
		return false, os.WriteFile(name, nil, 0o644)
	}}
)

func filesOf(role string) string { return role + "-files" }
func namesOf(role string) string { return role + "-names" }

func prepareSpools(p *program) (err error) {
	for _, role := range []string{first, second} {
		err = errors.Join(err, mkdir(p.path(filesOf(role))), mkdir(p.path(namesOf(role))))
	}
	return err
}

func (s spool) open(p *program) (user, error) {
	step := func() error {
		err := s.consume(p)
		if err != nil {
			return err
		}
		return s.produce(p)
	}
	return user{step: step}, nil
}

func (s spool) produce(p *program) error {
	id := p.newID()
	file, name := p.path(filesOf(p.Role), nameOf(id)), p.path(namesOf(p.Role), nameOf(id))
	size := jobSizes[(p.Plan.Seed+uint64(p.steps))%uint64(len(jobSizes))]
	return p.do(event{Do: add, Key: namesOf(p.Role), IDs: []int64{id}}, func(e *event) error {
		err := os.WriteFile(file, content(id, size), 0o644)
		if err != nil {
			return err
		}
		p.cue(beforeSignal)
		p.changes++
		durable, err := s.announce(p, file, name)
		e.Durable = durable && p.changes < bulkRun
		return err
	})
}

func (s spool) consume(p *program) error {
	ids, err := s.check(p, p.partner())
	for _, id := range ids {
		p.changes++
		err = errors.Join(err, p.claim(namesOf(p.partner()), id))
	}
	return err
}

// check lists the names of a program, and reads the file of each.
func (s spool) check(p *program, role string) ([]int64, error) {
	ids, err := listIDs(p.path(namesOf(role)))
	dir := filesOf(role)
	if s.moves {
		dir = namesOf(role)
	}
	for _, id := range ids {
		data, err := os.ReadFile(p.path(dir, nameOf(id)))
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return nil, err
		}
		if identify(data) != id {
			return nil, impossibly("job %d is announced, but not whole: %d bytes, error %v", id, len(data), err)
		}
	}
	return ids, err
}

func (s spool) audit(p *program) error {
	for _, role := range []string{first, second} {
		_, err := p.read(final, namesOf(role), func() ([]int64, error) { return s.check(p, role) })
		if err != nil {
			return err
		}
	}
	return nil
}

// listIDs returns the oldest job first.
func listIDs(dir string) (ids []int64, err error) {
	names, err := os.ReadDir(dir)
	for _, name := range names {
		id, _ := strconv.ParseInt(name.Name(), 10, 64)
		ids = append(ids, id)
	}
	return ids, err
}

// claim removes a job. It fails with fs.ErrNotExist if another program was first.
func (p *program) claim(dir string, id int64) error {
	return p.do(event{Do: claim, Key: dir, IDs: []int64{id}}, func(e *event) error {
		err := os.Remove(p.path(dir, nameOf(id)))
		e.Missed = errors.Is(err, fs.ErrNotExist)
		return err
	})
}

func prepareJobs(p *program) error {
	return p.do(event{Do: add, Key: jobsDir, Durable: true}, func(e *event) error {
		err := mkdir(p.path(jobsDir))
		for range jobCount {
			id := p.newID()
			e.IDs = append(e.IDs, id)
			err = errors.Join(err, os.WriteFile(p.path(jobsDir, nameOf(id)), entry(id), 0o644))
		}
		return errors.Join(err, syncPath(p.path(jobsDir)))
	})
}

// openJobs lists the spool, so that both machines use it. A step goes down that list until it wins.
func openJobs(p *program) (user, error) {
	ids, err := listIDs(p.path(jobsDir))
	step := func() error {
		p.cue(beforeSignal)
		for len(ids) > 0 {
			err := p.claim(jobsDir, ids[0])
			ids = ids[1:]
			if !errors.Is(err, fs.ErrNotExist) {
				return err
			}
		}
		return nil
	}
	return user{step: step}, err
}

func auditJobs(p *program) error {
	_, err := p.read(final, jobsDir, func() ([]int64, error) { return listIDs(p.path(jobsDir)) })
	return err
}
