// Package drive takes people through the drive's pages, in real browsers and on a real colony with
// two gateways. make suite NAME=drive runs all of it, and make suite NAME=mounts the first day.
package drive
