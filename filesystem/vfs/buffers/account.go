package buffers

// Buffers return only when their bytes are stored, so a user whose stores are away could keep the
// whole pool. Such a user's account is parked. The others may then overdraw the limit, but take
// only half of what is left: they may be parked next, and something must remain for the rest.

import (
	"context"
	"slices"
)

// mostOverdraft is how many bytes beyond its limit a pool may hand out, unless the limit is less.
const mostOverdraft = 16 << 20

// ceiling returns the most that a pool hands out, without its reserve.
func ceiling(limit int64) int64 { return limit + min(limit, mostOverdraft) }

// Account is one user's part of a Pool. It is safe for concurrent use.
type Account struct {
	p *Pool

	// Guarded by p.mu.
	used   int64 // without the reserve
	parked bool
}

// NewAccount returns an empty account.
func (p *Pool) NewAccount() *Account { return &Account{p: p} }

// Common returns the account of Pool.Try and Pool.Get.
func (p *Pool) Common() *Account { return &p.common }

// Park says whether the account's buffers will be slow to return.
func (a *Account) Park(parked bool) {
	p := a.p
	p.mu.Lock()
	defer p.mu.Unlock()
	used := a.used
	a.add(-used)
	a.parked = parked
	a.add(used)
	p.serve()
}

// Adopt moves a buffer to the account. Only the buffer's holder may call it.
func (a *Account) Adopt(b *Buffer) {
	if b.account == a || b.account == nil {
		return
	}
	p := a.p
	p.mu.Lock()
	defer p.mu.Unlock()
	b.account.add(-ClassSize(b.Class))
	b.account = a
	a.add(ClassSize(b.Class))
	p.serve()
}

// add counts bytes that the account has taken. p.mu is held.
func (a *Account) add(bytes int64) {
	a.used += bytes
	a.p.used += bytes
	if a.parked {
		a.p.parked += bytes
	}
}

// room returns how many bytes the accounts that are not parked may have together. p.mu is held.
func (p *Pool) room() int64 {
	if p.parked == 0 {
		return p.allowed.Load()
	}
	return min(p.allowed.Load(), max(p.limit-p.parked, (ceiling(p.limit)-p.parked)/2))
}

// fits reports whether the account may take size more bytes. p.mu is held.
func (a *Account) fits(size int64) bool {
	p := a.p
	if a.parked {
		return p.used+size <= p.allowed.Load()
	}
	return p.used-p.parked+size <= p.room()
}

// modest reports whether the account may take size more bytes out of turn, from a quarter of the
// overdraft. It then does not wait for others that are slow, but not parked. p.mu is held.
func (a *Account) modest(size int64) bool {
	p := a.p
	share := (ceiling(p.limit) - p.limit) / 4
	others := p.used - p.parked - a.used
	return !a.parked && others > share && a.used+size <= share && p.used+size <= p.limit+share
}

// top returns the largest class that the account gets now. Two such buffers fit, so that a program
// fills one while the other is stored. p.mu is held.
func (a *Account) top() int {
	p, top := a.p, a.p.top
	if p.parked == 0 || a.parked {
		return top
	}
	for top > 0 && ClassSize(top) > p.room()/2 {
		top--
	}
	return top
}

// Top is Pool.Top for the account. It is less while parked accounts leave little room.
func (a *Account) Top() int {
	a.p.mu.Lock()
	defer a.p.mu.Unlock()
	return a.top()
}

// Try is Pool.Try for the account.
func (a *Account) Try(class int) *Buffer {
	a.p.mu.Lock()
	defer a.p.mu.Unlock()
	return a.take(class, !a.contended())
}

// Get is Pool.Get for the account.
func (a *Account) Get(ctx context.Context, class int, pressure func()) (*Buffer, error) {
	if b := a.Try(class); b != nil {
		return b, nil
	}
	return a.p.await(ctx, &waiter{account: a, class: class, ready: make(chan *Buffer, 1)}, pressure)
}

// Pressed reports whether the account should start to store these dirty bytes: they take half of
// the room, or somebody waits who could use their buffers.
func (a *Account) Pressed(dirty int64) bool {
	a.p.mu.Lock()
	defer a.p.mu.Unlock()
	return dirty >= a.p.room()/2 || a.contended() && !a.modest(0)
}

// contended reports whether a waiter comes before the account. p.mu is held.
func (a *Account) contended() bool {
	return slices.ContainsFunc(a.p.waiters, func(w *waiter) bool { return a.parked || !w.account.parked })
}
