package main

import (
	"context"
	"errors"
	"os"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

type franzLibrary []string

type franzProducer struct{ client *kgo.Client }

func (brokers franzLibrary) options(more ...kgo.Opt) []kgo.Opt {
	return append(append(more, franzLogin()...),
		kgo.SeedBrokers(brokers...),
		kgo.RecordPartitioner(kgo.ManualPartitioner()),
		kgo.FetchIsolationLevel(kgo.ReadCommitted()))
}

func (brokers franzLibrary) open(id string, timeout time.Duration) (producer, error) {
	client, err := kgo.NewClient(brokers.options(kgo.TransactionalID(id), kgo.TransactionTimeout(timeout))...)
	if err != nil {
		return nil, err
	}
	_, _, err = client.ProducerID(context.Background())
	return franzProducer{client}, err
}

func (p franzProducer) begin() error { return p.client.BeginTransaction() }

func (p franzProducer) send(topic string, partition int32, value string) error {
	record := &kgo.Record{Topic: topic, Partition: partition, Value: []byte(value)}
	return p.client.ProduceSync(context.Background(), record).FirstErr()
}

func (p franzProducer) end(commit bool) error {
	return p.client.EndTransaction(context.Background(), kgo.TransactionEndTry(commit))
}

func (p franzProducer) close() { p.client.Close() }

func (brokers franzLibrary) copy(id, from, to string, commit bool) error {
	options := brokers.options(kgo.TransactionalID(id), kgo.ConsumerGroup(id), kgo.ConsumeTopics(from))
	if os.Getenv("GROUP_PROTOCOL") == "consumer" {
		options = append(options, kgo.ServerSideBalancer())
	}
	session, err := kgo.NewGroupTransactSession(options...)
	if err != nil {
		return err
	}
	defer session.Close()
	fetches := session.PollRecords(context.Background(), 1)
	if err := errors.Join(fetches.Err(), session.Begin()); err != nil {
		return err
	}
	if err := (franzProducer{session.Client()}).send(to, 0, string(fetches.Records()[0].Value)); err != nil {
		return err
	}
	committed, err := session.End(context.Background(), kgo.TransactionEndTry(commit))
	if err == nil && committed != commit {
		return errors.New("the session aborted the transaction")
	}
	return err
}

func (brokers franzLibrary) read(topic string, partition int32) (values []string, err error) {
	start := map[string]map[int32]kgo.Offset{topic: {partition: kgo.NewOffset().AtStart()}}
	client, err := kgo.NewClient(brokers.options(kgo.ConsumePartitions(start))...)
	if err != nil {
		return nil, err
	}
	defer client.Close()
	for {
		fetches := client.PollFetches(context.Background())
		if err := fetches.Err(); err != nil {
			return nil, err
		}
		for _, record := range fetches.Records() {
			if string(record.Value) == "end" {
				return values, nil
			}
			values = append(values, string(record.Value))
		}
	}
}
