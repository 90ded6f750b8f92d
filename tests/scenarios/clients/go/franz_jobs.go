package main

import (
	"errors"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl"
	"github.com/twmb/franz-go/pkg/sasl/oauth"
	"github.com/twmb/franz-go/pkg/sasl/plain"
	"github.com/twmb/franz-go/pkg/sasl/scram"
)

func franzOptions(j job, more ...kgo.Opt) []kgo.Opt {
	more = append(more, kgo.SeedBrokers(j.Address), kgo.ClientID(j.ClientID), kgo.DialTLSConfig(j.tlsConfig()),
		kgo.ProducerBatchMaxBytes(maxRequestBytes), kgo.ProducerBatchCompression(kgo.NoCompression()),
		kgo.MetadataMinAge(100*time.Millisecond))
	if j.PauseMs > 0 {
		const overheadBytes = 200 // of a batch with one record
		more = append(more, kgo.ProducerBatchMaxBytes(int32(len(j.lines()[0])+overheadBytes)))
	}
	if j.Group != "" {
		more = append(more, kgo.ConsumerGroup(j.Group), kgo.ConsumeTopics(j.Topic), kgo.DisableAutoCommit(),
			kgo.FetchIsolationLevel(kgo.ReadCommitted()), kgo.FetchMaxWait(20*time.Millisecond))
	}
	credentials := scram.Auth{User: j.User, Pass: j.Password, IsToken: j.IsToken}
	mechanisms := map[string]sasl.Mechanism{
		"PLAIN":         plain.Auth{User: j.User, Pass: j.Password}.AsMechanism(),
		"SCRAM-SHA-256": credentials.AsSha256Mechanism(),
		"SCRAM-SHA-512": credentials.AsSha512Mechanism(),
		"OAUTHBEARER":   oauth.Auth{Token: j.JWT}.AsMechanism(),
	}
	if j.Mechanism != "" {
		more = append(more, kgo.SASL(mechanisms[j.Mechanism]))
	}
	return more
}

func franzReceive(j job, poll func() kgo.Fetches) (values [][]byte, err error) {
	for len(values) < j.Count && err == nil {
		fetches := poll()
		fetches.EachRecord(func(record *kgo.Record) { values = append(values, record.Value) })
		err = fetches.Err()
	}
	return values, err
}

func franzProduce(j job) error {
	client := must(kgo.NewClient(franzOptions(j)...))
	defer client.Close()
	// Produce would retry a failed login forever.
	if err := client.Ping(background); err != nil {
		return err
	}
	var failure error
	var once sync.Once
	j.sendLines(func(value []byte) {
		client.Produce(background, &kgo.Record{Topic: j.Topic, Value: value}, func(_ *kgo.Record, err error) {
			if err != nil {
				once.Do(func() { failure = err })
			}
		})
	})
	if err := client.Flush(background); err != nil {
		return err
	}
	return failure
}

func franzConsume(j job) error {
	client := must(kgo.NewClient(franzOptions(j)...))
	defer client.Close()
	values, err := franzReceive(j, func() kgo.Fetches { return client.PollFetches(background) })
	if err != nil {
		return err
	}
	return errors.Join(j.writeLines(values), client.CommitUncommittedOffsets(background))
}

func franzCopy(j job) error {
	session := must(kgo.NewGroupTransactSession(franzOptions(j, kgo.TransactionalID(j.TransactionalID))...))
	defer session.Close()
	if err := session.Begin(); err != nil {
		return err
	}
	values, err := franzReceive(j, func() kgo.Fetches { return session.PollFetches(background) })
	if err != nil {
		return err
	}
	for _, value := range values {
		if err := session.ProduceSync(background, &kgo.Record{Topic: j.Target, Value: value}).FirstErr(); err != nil {
			return err
		}
	}
	committed, err := session.End(background, kgo.TryCommit)
	if err == nil && !committed {
		return errors.New("the session aborted instead of committing")
	}
	return err
}
