package main

import (
	"context"

	"github.com/segmentio/kafka-go"
)

type kafkaGo struct{}

func (kafkaGo) producer() func([]byte) error {
	writer := &kafka.Writer{Addr: kafka.TCP(brokers...), Topic: topic}
	return func(value []byte) error {
		return writer.WriteMessages(context.Background(), kafka.Message{Key: value, Value: value})
	}
}

func (kafkaGo) consume() error {
	reader := kafka.NewReader(kafka.ReaderConfig{Brokers: brokers, GroupID: topic, Topic: topic})
	for {
		message, err := reader.ReadMessage(context.Background())
		if err != nil {
			return err
		}
		received(message.Value)
	}
}
