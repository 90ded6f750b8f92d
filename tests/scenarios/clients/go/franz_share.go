package main

import (
	"fmt"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

func shareVerdict(record *kgo.Record) kgo.AckStatus {
	value := string(record.Value)
	if value == "bad" {
		return kgo.AckReject
	}
	if value == "poison" || (value == "retry" && record.DeliveryCount() < 2) {
		return kgo.AckRelease
	}
	return kgo.AckAccept
}

// runShareWorker is a member of a share group. ../../share_workers.py describes its arguments and its output.
func runShareWorker(address, group, topic string) {
	var failed sync.Map // the partitions with a failed acknowledgement since the last poll
	client, err := kgo.NewClient(kgo.SeedBrokers(strings.Split(address, ",")...), kgo.ShareGroup(group),
		kgo.ConsumeTopics(topic), kgo.FetchMaxWait(100*time.Millisecond),
		kgo.ShareAckCallback(func(_ *kgo.Client, results kgo.ShareAckResults) {
			for _, result := range results {
				if result.Err != nil {
					failed.Store(result.Partition, true)
				}
			}
		}))
	if err != nil {
		panic(err)
	}
	for {
		fetches := client.PollFetches(background)
		fetches.EachError(func(_ string, _ int32, err error) { fmt.Println("error", err) })
		failed.Clear()
		for _, record := range fetches.Records() {
			fmt.Println("got", record.Partition, record.Offset, record.DeliveryCount())
			record.Ack(shareVerdict(record))
		}
		if client.FlushAcks(background) != nil {
			continue
		}
		for _, record := range fetches.Records() {
			if _, hasFailed := failed.Load(record.Partition); !hasFailed && shareVerdict(record) != kgo.AckRelease {
				fmt.Println("done", record.Partition, record.Offset, record.DeliveryCount())
			}
		}
	}
}
