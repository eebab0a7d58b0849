package main

import (
	"context"

	"github.com/twmb/franz-go/pkg/kgo"
)

type franzGo struct{}

func (franzGo) producer() func([]byte) error {
	client := must(kgo.NewClient(kgo.SeedBrokers(brokers...)))
	return func(value []byte) error {
		return client.ProduceSync(context.Background(), &kgo.Record{Topic: topic, Key: value, Value: value}).FirstErr()
	}
}

func (franzGo) consume() error {
	client := must(kgo.NewClient(kgo.SeedBrokers(brokers...), kgo.ConsumerGroup(topic), kgo.ConsumeTopics(topic)))
	for {
		fetches := client.PollFetches(context.Background())
		if err := fetches.Err(); err != nil {
			return err
		}
		fetches.EachRecord(func(record *kgo.Record) { received(record.Value) })
	}
}
