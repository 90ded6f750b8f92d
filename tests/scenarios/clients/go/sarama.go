package main

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/IBM/sarama"
)

type saramaClient struct {
	brokers   []string
	producers map[string]sarama.SyncProducer
}

func saramaCommands(address string) map[string]command {
	s := &saramaClient{[]string{address}, map[string]sarama.SyncProducer{}}
	return map[string]command{
		"init":  func(args []string) ([]string, error) { return nil, s.init(args[0], args[1]) },
		"begin": func(args []string) ([]string, error) { return nil, s.producers[args[0]].BeginTxn() },
		"send": func(args []string) ([]string, error) {
			return nil, s.send(args[0], args[1], number(args[2]), []byte(args[3]))
		},
		"commit": func(args []string) ([]string, error) { return nil, s.producers[args[0]].CommitTxn() },
		"abort":  func(args []string) ([]string, error) { return nil, s.producers[args[0]].AbortTxn() },
		"read":   func(args []string) ([]string, error) { return s.read(args[0], args[1]) },
		"copy": func(args []string) ([]string, error) {
			return nil, s.copy(args[0], args[2], args[3], number(args[4]), args[5] == "commit")
		},
	}
}

func saramaConfig() *sarama.Config {
	config := sarama.NewConfig()
	config.Version = sarama.MaxVersion
	config.Net.MaxOpenRequests = 1
	config.Producer.Idempotent = true
	config.Producer.RequiredAcks = sarama.WaitForAll
	config.Producer.Return.Successes = true
	config.Producer.Partitioner = sarama.NewManualPartitioner
	config.Consumer.IsolationLevel = sarama.ReadCommitted
	config.Consumer.MaxWaitTime = 100 * time.Millisecond
	config.Consumer.Offsets.Initial = sarama.OffsetOldest
	config.Consumer.Offsets.AutoCommit.Enable = false
	return config
}

func (s *saramaClient) init(name, transactionalID string) (err error) {
	config := saramaConfig()
	config.Producer.Transaction.ID = transactionalID
	s.producers[name], err = sarama.NewSyncProducer(s.brokers, config)
	return err
}

func (s *saramaClient) send(name, topic string, partition int, value []byte) error {
	message := &sarama.ProducerMessage{Topic: topic, Partition: int32(partition), Value: sarama.ByteEncoder(value)}
	_, _, err := s.producers[name].SendMessage(message)
	return err
}

func (s *saramaClient) read(topic, last string) ([]string, error) {
	consumer, err := sarama.NewConsumer(s.brokers, saramaConfig())
	if err != nil {
		return nil, err
	}
	defer consumer.Close()
	partition, err := consumer.ConsumePartition(topic, 0, sarama.OffsetOldest)
	if err != nil {
		return nil, err
	}
	defer partition.Close()
	var values []string
	for !slices.Contains(values, last) {
		values = append(values, string((<-partition.Messages()).Value))
	}
	return values, nil
}

// A claimHandler consumes the one partition of a group session.
type claimHandler func(sarama.ConsumerGroupSession, sarama.ConsumerGroupClaim)

func (claimHandler) Setup(sarama.ConsumerGroupSession) error   { return nil }
func (claimHandler) Cleanup(sarama.ConsumerGroupSession) error { return nil }
func (handle claimHandler) ConsumeClaim(session sarama.ConsumerGroupSession, claim sarama.ConsumerGroupClaim) error {
	handle(session, claim)
	return nil
}

func (s *saramaClient) copy(group, source, target string, count int, commit bool) error {
	if err := s.init(group, group); err != nil {
		return err
	}
	producer := s.producers[group]
	defer producer.Close()
	consumer, err := sarama.NewConsumerGroup(s.brokers, group, saramaConfig())
	if err != nil {
		return err
	}
	defer consumer.Close()

	result := errors.New("the session ended without a partition")
	handler := func(session sarama.ConsumerGroupSession, claim sarama.ConsumerGroupClaim) {
		member := sarama.NewConsumerGroupMetadataFromSession(session, group, nil)
		result = producer.BeginTxn()
		for range count {
			message := <-claim.Messages()
			result = errors.Join(result, s.send(group, target, 0, message.Value),
				producer.AddMessageToTxnWithGroupMetadata(message, member, nil))
		}
		if commit {
			result = errors.Join(result, producer.CommitTxn())
		} else {
			result = errors.Join(result, producer.AbortTxn())
		}
	}
	if err := consumer.Consume(context.Background(), []string{source}, claimHandler(handler)); err != nil {
		return err
	}
	return result
}
