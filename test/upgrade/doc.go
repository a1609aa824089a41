// Package upgrade takes colonies from one version of Honeyant to another and back, with the
// released programs themselves, and opens what they have stored.
package upgrade
