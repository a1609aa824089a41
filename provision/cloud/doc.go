// Package cloud rents machines at a provider and gives them back: one narrow interface over the
// providers' APIs, the script that makes a new machine a member of the colony, the wait until it is
// one, and what tells that a machine is forgotten.
//
// It asks nobody and prints nothing, and it knows nothing of what a colony stores: whether a
// machine may be deleted is for the caller to find out. Credentials are the callers' too, and stay
// out of errors and files.
//
// Invariants:
//
//	V1  What may cost money is never silent: Make answers for every machine that it ordered, whatever went wrong, whether it may
//	    be there.
//	V2  An order is sent once. If its answer is lost, the machine is looked for by its name, which was free before.
package cloud
