package main

import (
	"context"
	"fmt"
	"os"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"
)

// See groups/share-groups.verify.ts.
func runShareConsumer(brokers []string, name string) {
	client, err := kgo.NewClient(kgo.SeedBrokers(brokers...), kgo.ShareGroup(name), kgo.ConsumeTopics(name))
	if err != nil {
		panic(err)
	}
	statuses := map[string]kgo.AckStatus{"accept": kgo.AckAccept, "release": kgo.AckRelease, "reject": kgo.AckReject}
	for {
		fetches := client.PollFetches(context.Background())
		fetches.EachError(func(_ string, _ int32, err error) { fmt.Fprintln(os.Stderr, err) })
		fetches.EachRecord(func(record *kgo.Record) {
			fmt.Println(string(record.Value), record.DeliveryCount())
			record.Ack(statuses[strings.Split(string(record.Value), "-")[0]])
		})
	}
}
