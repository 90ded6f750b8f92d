package main

import (
	"errors"
	"time"

	"github.com/IBM/sarama"
	"github.com/xdg-go/scram"
)

// sarama leaves SCRAM to the application.
type scramClient struct {
	*scram.ClientConversation
	hash scram.HashGeneratorFcn
}

func (c *scramClient) Begin(user, password, authorizationID string) error {
	client, err := c.hash.NewClient(user, password, authorizationID)
	if err == nil {
		c.ClientConversation = client.NewConversation()
	}
	return err
}

type fixedToken string

func (jwt fixedToken) Token() (*sarama.AccessToken, error) {
	return &sarama.AccessToken{Token: string(jwt)}, nil
}

func saramaJobConfig(j job) *sarama.Config {
	config := saramaConfig()
	config.ClientID = j.ClientID
	config.Producer.MaxMessageBytes = maxRequestBytes
	config.Producer.Transaction.ID = j.TransactionalID
	config.Consumer.MaxWaitTime = 20 * time.Millisecond
	config.Consumer.Return.Errors = true
	config.Net.TLS.Config = j.tlsConfig()
	config.Net.TLS.Enable = config.Net.TLS.Config != nil
	sasl := &config.Net.SASL
	sasl.Enable, sasl.Mechanism = j.Mechanism != "", sarama.SASLMechanism(j.Mechanism)
	sasl.User, sasl.Password, sasl.TokenProvider = j.User, j.Password, fixedToken(j.JWT)
	hashes := map[string]scram.HashGeneratorFcn{"SCRAM-SHA-256": scram.SHA256, "SCRAM-SHA-512": scram.SHA512}
	sasl.SCRAMClientGeneratorFunc = func() sarama.SCRAMClient { return &scramClient{hash: hashes[j.Mechanism]} }
	return config
}

func saramaSend(producer sarama.SyncProducer, topic string, value []byte) error {
	_, _, err := producer.SendMessage(&sarama.ProducerMessage{Topic: topic, Value: sarama.ByteEncoder(value)})
	return err
}

// saramaReceive calls use with the job's values and the last message, while the group session is still open.
func saramaReceive(j job, use func(sarama.ConsumerGroupSession, [][]byte, *sarama.ConsumerMessage) error) error {
	consumer, err := sarama.NewConsumerGroup([]string{j.Address}, j.Group, saramaJobConfig(j))
	if err != nil {
		return err
	}
	defer consumer.Close()
	result := errors.New("the session ended without a partition")
	handler := func(session sarama.ConsumerGroupSession, claim sarama.ConsumerGroupClaim) {
		var values [][]byte
		for {
			select {
			case result = <-consumer.Errors():
				return
			case message, isOpen := <-claim.Messages():
				if !isOpen {
					result = <-consumer.Errors()
					return
				}
				if values = append(values, message.Value); len(values) == j.Count {
					result = use(session, values, message)
					return
				}
			}
		}
	}
	if err := consumer.Consume(background, []string{j.Topic}, claimHandler(handler)); err != nil {
		return err
	}
	return result
}

func saramaProduce(j job) error {
	producer, err := sarama.NewSyncProducer([]string{j.Address}, saramaJobConfig(j))
	if err != nil {
		return err
	}
	defer producer.Close()
	j.sendLines(func(value []byte) {
		if err == nil {
			err = saramaSend(producer, j.Topic, value)
		}
	})
	return err
}

func saramaConsume(j job) error {
	return saramaReceive(j, func(session sarama.ConsumerGroupSession, values [][]byte, last *sarama.ConsumerMessage) error {
		session.MarkMessage(last, "")
		session.Commit()
		return j.writeLines(values)
	})
}

func saramaCopy(j job) error {
	producer, err := sarama.NewSyncProducer([]string{j.Address}, saramaJobConfig(j))
	if err != nil {
		return err
	}
	defer producer.Close()
	return saramaReceive(j, func(session sarama.ConsumerGroupSession, values [][]byte, last *sarama.ConsumerMessage) error {
		err := producer.BeginTxn()
		for _, value := range values {
			err = errors.Join(err, saramaSend(producer, j.Target, value))
		}
		member := sarama.NewConsumerGroupMetadataFromSession(session, j.Group, nil)
		return errors.Join(err, producer.AddMessageToTxnWithGroupMetadata(last, member, nil), producer.CommitTxn())
	})
}
