// Runs franz-go's kfake as a single broker on loopback, for the broker benchmark.
//
// By default kfake keeps its logs in memory. Here it writes them to files, which gives it the durability of the other
// servers: a write is acknowledged when it is in the page cache, or with -sync after an fsync.
package main

import (
	"flag"
	"fmt"
	"log"
	"os"

	"github.com/twmb/franz-go/pkg/kfake"
)

func main() {
	port := flag.Int("port", 0, "the port on 127.0.0.1")
	dir := flag.String("dir", "", "the data directory")
	sync := flag.Bool("sync", false, "call fsync for every batch")
	flag.Parse()
	if *port == 0 || *dir == "" {
		log.Fatal("-port and -dir are required")
	}
	options := []kfake.Opt{
		kfake.Ports(*port),
		kfake.DataDir(*dir),
		kfake.WithLogger(kfake.BasicLogger(os.Stderr, kfake.LogLevelError)),
	}
	if *sync {
		options = append(options, kfake.SyncWrites())
	}
	if _, err := kfake.NewCluster(options...); err != nil {
		log.Fatal(err)
	}
	fmt.Println("ready")
	select {}
}
