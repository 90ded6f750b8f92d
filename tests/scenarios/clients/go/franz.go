package main

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

var background = context.Background()

type franz struct {
	address   string
	producers map[string]*kgo.Client
	members   map[string]*franzMember
}

func franzCommands(address string) map[string]command {
	f := &franz{address, map[string]*kgo.Client{}, map[string]*franzMember{}}
	end := func(outcome kgo.TransactionEndTry) command {
		return func(args []string) ([]string, error) {
			return nil, f.producers[args[0]].EndTransaction(background, outcome)
		}
	}
	return map[string]command{
		"init":  func(args []string) ([]string, error) { return nil, f.init(args[0], args[1]) },
		"begin": func(args []string) ([]string, error) { return nil, f.producers[args[0]].BeginTransaction() },
		"send": func(args []string) ([]string, error) {
			record := &kgo.Record{Topic: args[1], Partition: int32(number(args[2])), Value: []byte(args[3])}
			return nil, f.producers[args[0]].ProduceSync(background, record).FirstErr()
		},
		"commit": end(kgo.TryCommit),
		"abort":  end(kgo.TryAbort),
		"read":   func(args []string) ([]string, error) { return f.read(args[0], args[1]) },
		"copy": func(args []string) ([]string, error) {
			return nil, f.copy(args[0], args[1], args[2], args[3], number(args[4]), args[5] == "commit")
		},
		"join":       func(args []string) ([]string, error) { return nil, f.join(args[0], args[1], args[2], args[3]) },
		"assignment": func(args []string) ([]string, error) { return f.members[args[0]].assignment(), nil },
		"received":   func(args []string) ([]string, error) { return f.members[args[0]].received() },
		"leave": func(args []string) ([]string, error) {
			f.members[args[0]].client.Close()
			return nil, nil
		},
	}
}

func (f *franz) options(more ...kgo.Opt) []kgo.Opt {
	return append(more, kgo.SeedBrokers(f.address), kgo.RecordPartitioner(kgo.ManualPartitioner()),
		kgo.FetchIsolationLevel(kgo.ReadCommitted()), kgo.FetchMaxWait(100*time.Millisecond),
		kgo.MetadataMinAge(100*time.Millisecond), kgo.MetadataMaxAge(time.Second))
}

func (f *franz) groupOptions(group, protocol, subscription string, more ...kgo.Opt) []kgo.Opt {
	more = append(more, kgo.ConsumerGroup(group), kgo.ConsumeTopics(subscription), kgo.DisableAutoCommit(),
		kgo.HeartbeatInterval(100*time.Millisecond))
	if protocol == "consumer" {
		more = append(more, kgo.ServerSideBalancer())
	}
	if strings.HasPrefix(subscription, "^") {
		more = append(more, kgo.ConsumeRegex())
	}
	return f.options(more...)
}

func (f *franz) init(name, transactionalID string) error {
	client, err := kgo.NewClient(f.options(kgo.TransactionalID(transactionalID))...)
	if err != nil {
		return err
	}
	f.producers[name] = client
	_, _, err = client.ProducerID(background)
	return err
}

func (f *franz) read(topic, last string) ([]string, error) {
	partitions := map[string]map[int32]kgo.Offset{topic: {0: kgo.NewOffset().AtStart()}}
	client, err := kgo.NewClient(f.options(kgo.ConsumePartitions(partitions))...)
	if err != nil {
		return nil, err
	}
	defer client.Close()
	var values []string
	for !slices.Contains(values, last) {
		fetches := client.PollRecords(background, 1)
		if err := fetches.Err(); err != nil {
			return nil, err
		}
		fetches.EachRecord(func(record *kgo.Record) { values = append(values, string(record.Value)) })
	}
	return values, nil
}

func (f *franz) copy(group, protocol, source, target string, count int, commit bool) error {
	session, err := kgo.NewGroupTransactSession(f.groupOptions(group, protocol, source, kgo.TransactionalID(group))...)
	if err != nil {
		return err
	}
	defer session.Close()
	if err := session.Begin(); err != nil {
		return err
	}
	for count > 0 {
		fetches := session.PollRecords(background, count)
		if err := fetches.Err(); err != nil {
			return err
		}
		for _, record := range fetches.Records() {
			if err := session.ProduceSync(background, &kgo.Record{Topic: target, Value: record.Value}).FirstErr(); err != nil {
				return err
			}
			count--
		}
	}
	committed, err := session.End(background, kgo.TransactionEndTry(commit))
	if err == nil && committed != commit {
		return fmt.Errorf("the session aborted instead of committing")
	}
	return err
}

// A franzMember polls in the background.
type franzMember struct {
	client *kgo.Client

	mutex      sync.Mutex // Guards the fields below.
	partitions map[string]bool
	values     []string
	err        error
}

func (f *franz) join(name, group, protocol, subscription string) (err error) {
	member := &franzMember{partitions: map[string]bool{}}
	member.client, err = kgo.NewClient(f.groupOptions(group, protocol, subscription,
		kgo.OnPartitionsAssigned(member.track(true)), kgo.OnPartitionsRevoked(member.track(false)),
		kgo.OnPartitionsLost(member.track(false)))...)
	if err == nil {
		f.members[name] = member
		go member.poll()
	}
	return err
}

func (m *franzMember) track(owned bool) func(context.Context, *kgo.Client, map[string][]int32) {
	return func(_ context.Context, _ *kgo.Client, changed map[string][]int32) {
		m.mutex.Lock()
		defer m.mutex.Unlock()
		for topic, partitions := range changed {
			for _, partition := range partitions {
				if name := fmt.Sprintf("%s:%d", topic, partition); owned {
					m.partitions[name] = true
				} else {
					delete(m.partitions, name)
				}
			}
		}
	}
}

func (m *franzMember) poll() {
	for {
		fetches := m.client.PollFetches(background)
		if fetches.IsClientClosed() {
			return
		}
		m.mutex.Lock()
		if err := fetches.Err(); err != nil {
			m.err = err
		}
		fetches.EachRecord(func(record *kgo.Record) { m.values = append(m.values, string(record.Value)) })
		m.mutex.Unlock()
	}
}

func (m *franzMember) assignment() []string {
	m.mutex.Lock()
	defer m.mutex.Unlock()
	return slices.Collect(maps.Keys(m.partitions))
}

func (m *franzMember) received() ([]string, error) {
	m.mutex.Lock()
	values, err := slices.Clone(m.values), m.err
	m.mutex.Unlock()
	if err != nil {
		return nil, err
	}
	return values, m.client.CommitUncommittedOffsets(background)
}
