// Prints the partition and value of each record. Arguments: BOOTSTRAP TOPIC RACK
package main

import (
	"context"
	"fmt"
	"os"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"
)

func main() {
	brokers := strings.Split(os.Args[1], ",")
	client, err := kgo.NewClient(
		kgo.SeedBrokers(brokers...),
		kgo.ConsumeTopics(os.Args[2]),
		kgo.Rack(os.Args[3]),
		kgo.FetchIsolationLevel(kgo.ReadCommitted()))
	for err == nil {
		fetches := client.PollFetches(context.Background())
		fetches.EachRecord(func(record *kgo.Record) { fmt.Println(record.Partition, string(record.Value)) })
		err = fetches.Err()
	}
	panic(err)
}
