package main

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"fmt"
	"os"
	"strings"
	"time"
)

// The fields of a job are described in ../../job_driver.py.
type job struct {
	ID, Count                          int
	Action, File, Topic, Group, Target string
	Address, Protocol, CA, Key         string
	Mechanism, User, Password, JWT     string

	TransactionalID string `json:"transactional_id"`
	ClientID        string `json:"client_id"`
	PauseMs         int    `json:"pause_ms"`
	IsToken         bool   `json:"is_token"`
}

const maxRequestBytes = 16 << 20

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

// tlsConfig returns nil for a protocol without TLS.
func (j job) tlsConfig() *tls.Config {
	if !strings.HasSuffix(j.Protocol, "SSL") {
		return nil
	}
	config := &tls.Config{RootCAs: x509.NewCertPool()}
	config.RootCAs.AppendCertsFromPEM(must(os.ReadFile(j.CA)))
	if j.Key != "" {
		config.Certificates = []tls.Certificate{must(tls.LoadX509KeyPair(j.Key, j.Key))}
	}
	return config
}

func (j job) lines() [][]byte {
	return bytes.Fields(must(os.ReadFile(j.File)))
}

// sendLines calls send for each line of the job's file, with the job's pauses.
func (j job) sendLines(send func(value []byte)) {
	for index, value := range j.lines() {
		send(value)
		if index%10 == 9 {
			time.Sleep(time.Duration(j.PauseMs) * time.Millisecond)
		}
	}
}

func (j job) writeLines(values [][]byte) error {
	return os.WriteFile(j.File, append(bytes.Join(values, []byte("\n")), '\n'), 0o600)
}

func runJobs(client string) {
	actions := map[string]map[string]func(job) error{
		"franz-go": {"produce": franzProduce, "consume": franzConsume, "copy": franzCopy},
		"sarama":   {"produce": saramaProduce, "consume": saramaConsume, "copy": saramaCopy},
	}[client]
	for input := json.NewDecoder(os.Stdin); input.More(); {
		var j job
		if err := input.Decode(&j); err != nil {
			panic(err)
		}
		go func() {
			result := map[string]any{"id": j.ID, "error": ""}
			if err := actions[j.Action](j); err != nil {
				result["error"] = err.Error()
			}
			fmt.Println(string(must(json.Marshal(result))))
		}()
	}
}
