// Floor measures the least that a commit with two copies can cost.
//
//	labfloor serve FILE ADDRESS
//	labfloor DURATION ADDRESS...    prints commits of 8 KiB a second
package main

import (
	"fmt"
	"log"
	"os"
	"time"

	"github.com/honeyant/honeyant/internal/worker"
	"github.com/honeyant/honeyant/test/internal/floor"
)

func main() {
	log.SetFlags(0)
	_ = worker.RelaxTimers() // as the daemon
	switch args := os.Args[1:]; {
	case len(args) == 3 && args[0] == "serve":
		floor.Serve(args[1], args[2])
	case len(args) >= 2:
		limit, err := time.ParseDuration(args[0])
		if err != nil {
			log.Fatal(err)
		}
		commit, began, n := floor.Dial(args[1:]), time.Now(), 0
		for ; time.Since(began) < limit; n++ {
			commit()
		}
		fmt.Println(float64(n) / time.Since(began).Seconds())
	default:
		log.Fatal("usage: labfloor serve FILE ADDRESS, or labfloor DURATION ADDRESS...")
	}
}
