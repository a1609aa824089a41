// Package controller makes each change of the colony's sites and services, and looks at the result.
//
// The leader's Coordinator checks a Request beside all other definitions. It writes the new ones to
// a journal, with the last ones that worked, and only then stores them. It watches what the
// machines report, and takes the change back if it does not work within its time of trial.
//
// A Procedure is a list of steps that also touch files or databases. A member carries it out.
//
// Invariants: a change is stored whole or not at all, and any leader finishes what another has
// begun. Taking back never overwrites a later change, and touches no file. What is not known is no
// failure.
//
// Only the timers of a health check period are in memory, so the next leader goes on from the
// journal. Commands use a Client.
package controller
