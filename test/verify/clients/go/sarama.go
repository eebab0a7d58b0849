package main

import (
	"context"
	"errors"
	"time"

	"github.com/IBM/sarama"
)

type saramaLibrary []string

type saramaProducer struct{ sarama.SyncProducer }

func saramaConfig() *sarama.Config {
	config := sarama.NewConfig()
	config.Consumer.IsolationLevel = sarama.ReadCommitted
	config.Consumer.Offsets.Initial = sarama.OffsetOldest
	config.Consumer.Offsets.AutoCommit.Enable = false
	saramaLogin(config)
	return config
}

func (brokers saramaLibrary) open(id string, timeout time.Duration) (producer, error) {
	config := saramaConfig()
	config.Net.MaxOpenRequests = 1
	config.Producer.Idempotent = true
	config.Producer.RequiredAcks = sarama.WaitForAll
	config.Producer.Return.Successes = true
	config.Producer.Partitioner = sarama.NewManualPartitioner
	config.Producer.Transaction.ID = id
	config.Producer.Transaction.Timeout = timeout
	opened, err := sarama.NewSyncProducer(brokers, config)
	if err != nil {
		return nil, err
	}
	return saramaProducer{opened}, nil
}

func (p saramaProducer) begin() error { return p.BeginTxn() }

func (p saramaProducer) send(topic string, partition int32, value string) error {
	message := &sarama.ProducerMessage{Topic: topic, Partition: partition, Value: sarama.StringEncoder(value)}
	_, _, err := p.SendMessage(message)
	return err
}

func (p saramaProducer) end(commit bool) error {
	if commit {
		return p.CommitTxn()
	}
	return p.AbortTxn()
}

func (p saramaProducer) close() { p.Close() }

// firstMessage handles one message, which ends the session of its group.
type firstMessage func(*sarama.ConsumerMessage)

func (firstMessage) Setup(sarama.ConsumerGroupSession) error   { return nil }
func (firstMessage) Cleanup(sarama.ConsumerGroupSession) error { return nil }

func (handle firstMessage) ConsumeClaim(_ sarama.ConsumerGroupSession, claim sarama.ConsumerGroupClaim) error {
	if message, ok := <-claim.Messages(); ok {
		handle(message)
	}
	return nil
}

func (brokers saramaLibrary) copy(id, from, to string, commit bool) error {
	opened, err := brokers.open(id, time.Minute)
	if err != nil {
		return err
	}
	defer opened.close()
	group, err := sarama.NewConsumerGroup(brokers, id, saramaConfig())
	if err != nil {
		return err
	}
	defer group.Close()
	p := opened.(saramaProducer)
	copied := errors.New("no message came")
	err = group.Consume(context.Background(), []string{from}, firstMessage(func(message *sarama.ConsumerMessage) {
		copied = errors.Join(p.begin(), p.send(to, 0, string(message.Value)), p.AddMessageToTxn(message, id, nil))
		if copied == nil {
			copied = p.end(commit)
		}
	}))
	return errors.Join(err, copied)
}

func (brokers saramaLibrary) read(topic string, partition int32) (values []string, err error) {
	consumer, err := sarama.NewConsumer(brokers, saramaConfig())
	if err != nil {
		return nil, err
	}
	defer consumer.Close()
	reader, err := consumer.ConsumePartition(topic, partition, sarama.OffsetOldest)
	if err != nil {
		return nil, err
	}
	defer reader.Close()
	for message := range reader.Messages() {
		if string(message.Value) == "end" {
			return values, nil
		}
		values = append(values, string(message.Value))
	}
	return nil, errors.New("the consumer stopped")
}
