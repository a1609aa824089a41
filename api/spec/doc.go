// Package spec has the records of a colony's sites, services and applications: their definitions in
// the registry, and what each machine reports of them. The packages of hosting do the work, and its
// doc.go tells the way of a deploy.
//
// The gateway and the program for a Mac import this package, so it must not need Linux or the
// daemon.
package spec
