// Package fleet manages machines over the system's ssh. Up joins them into a colony, Upgrade
// upgrades them one by one while they serve, and Down removes them. Each can be repeated to finish
// an interrupted run.
package fleet
