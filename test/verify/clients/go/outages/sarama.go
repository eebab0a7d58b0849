package main

import (
	"context"

	"github.com/IBM/sarama"
)

type saramaGo struct{}

func (saramaGo) producer() func([]byte) error {
	config := sarama.NewConfig()
	config.Producer.Return.Successes = true
	if mode == "idempotent" {
		config.Producer.Idempotent = true
		config.Producer.RequiredAcks = sarama.WaitForAll
		config.Net.MaxOpenRequests = 1
	}
	producer := must(sarama.NewSyncProducer(brokers, config))
	return func(value []byte) error {
		bytes := sarama.ByteEncoder(value)
		_, _, err := producer.SendMessage(&sarama.ProducerMessage{Topic: topic, Key: bytes, Value: bytes})
		return err
	}
}

func (handler saramaGo) consume() error {
	config := sarama.NewConfig()
	config.Consumer.Offsets.Initial = sarama.OffsetOldest
	group := must(sarama.NewConsumerGroup(brokers, topic, config))
	for {
		if err := group.Consume(context.Background(), []string{topic}, handler); err != nil {
			return err
		}
	}
}

func (saramaGo) Setup(sarama.ConsumerGroupSession) error   { return nil }
func (saramaGo) Cleanup(sarama.ConsumerGroupSession) error { return nil }

func (saramaGo) ConsumeClaim(session sarama.ConsumerGroupSession, claim sarama.ConsumerGroupClaim) error {
	for message := range claim.Messages() {
		received(message.Value)
		session.MarkMessage(message, "")
	}
	return nil
}
