// Package roundtrips counts the round trips of everyday work in a simulated colony: three machines
// that store, and two, A and B, that only mount. All are 20 ms apart. Time is virtual and local
// work takes none, so the time of a row, divided by 20 ms, is its count.
//
// It also holds each request of FUSE and each operation of S3 to a budget of round trips, commits
// and bytes.
//
// To list the messages of a row:
//
//	go test ./test/roundtrips -v -run /web -args -trace 'replace a cache'
//
// limits_test.go has a limit for each row. Lower it when a change saves round trips. With -raft,
// the trace also has the messages between the voters.
//
// The tests read the lists of requests and operations from the source, and fail for one without a
// budget. The gateway needs a kernel, so an S3 row repeats the file calls of its handler: change
// the two together.
package roundtrips
