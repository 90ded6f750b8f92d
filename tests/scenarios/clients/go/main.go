// Runs the commands of ../../client_driver.py with a Go client: go-client-driver franz-go|sarama ADDRESS
// Runs the jobs of ../../job_driver.py: go-client-driver jobs franz-go|sarama
// Runs a worker of ../../share_workers.py: go-client-driver share ADDRESS GROUP TOPIC
package main

import (
	"bufio"
	"fmt"
	"os"
	"strconv"
	"strings"
)

// A command takes the words after its name and returns the words of the response.
type command func(args []string) ([]string, error)

func number(word string) int {
	value, err := strconv.Atoi(word)
	if err != nil {
		panic(err)
	}
	return value
}

func main() {
	if os.Args[1] == "jobs" {
		runJobs(os.Args[2])
		return
	}
	if os.Args[1] == "share" {
		runShareWorker(os.Args[2], os.Args[3], os.Args[4])
		return
	}
	clients := map[string]func(address string) map[string]command{"franz-go": franzCommands, "sarama": saramaCommands}
	commands := clients[os.Args[1]](os.Args[2])
	for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
		words := strings.Fields(lines.Text())
		if result, err := commands[words[0]](words[1:]); err != nil {
			fmt.Println("error", strings.ReplaceAll(err.Error(), "\n", " "))
		} else {
			fmt.Println("ok", strings.Join(result, " "))
		}
	}
}
