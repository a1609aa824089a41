package fuse

import "sync"

// threadProgress records when each thread of a program last began a request that it waits for. A
// thread makes one such request at a time, so the kernel has processed all earlier replies to it.
type threadProgress [256]struct {
	mu     sync.Mutex
	thread uint32
	began  instant
}

// note is called when a request begins. It ignores those that the kernel may send in the
// background.
func (p *threadProgress) note(thread, opcode uint32) {
	if opcode >= opCount {
		return
	}
	switch opNames[opcode] {
	case "", "READ", "WRITE", "RELEASE", "RELEASEDIR":
		return
	}
	slot := &p[thread%uint32(len(p))]
	slot.mu.Lock()
	defer slot.mu.Unlock()
	slot.thread, slot.began = thread, currentInstant()
}

// entryReply is a reply from which the kernel may create an inode.
type entryReply struct {
	sent   instant
	thread uint32 // 0: unknown, or several
}

// processed reports whether the kernel has processed a reply.
func (p *threadProgress) processed(r entryReply) bool {
	return p.askedSince(r.thread, r.sent) || r.sent.age() >= replyDelay
}

// askedSince reports whether a thread is known to have begun a request after a moment.
func (p *threadProgress) askedSince(thread uint32, moment instant) bool {
	slot := &p[thread%uint32(len(p))]
	slot.mu.Lock()
	defer slot.mu.Unlock()
	return thread != 0 && slot.thread == thread && slot.began > moment
}

// entryReplies are the replies about one inode that may be unprocessed, the newest first.
type entryReplies [2]entryReply

// add returns the replies that may still be unprocessed, given the earlier ones and next.
func (p *threadProgress) add(earlier entryReplies, next entryReply) entryReplies {
	all := entryReplies{next}
	for _, r := range earlier {
		switch {
		case r.sent == 0 || r.thread == next.thread || p.processed(r):
		case all[1].sent == 0:
			all[1] = r
		default:
			all[1].thread = 0
		}
	}
	return all
}
