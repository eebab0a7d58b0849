package main

import (
	"bufio"
	"context"
	"fmt"
	"os"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"
)

// franz-go behind the commands of test/support/clients/driven-members.ts.
func runMembers(brokers []string) {
	leave := map[string]context.CancelFunc{}
	for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
		words := strings.Fields(lines.Text())
		if words[0] == "leave" {
			leave[words[1]]()
			continue
		}
		ctx, cancel := context.WithCancel(context.Background())
		leave[words[1]] = cancel
		go consume(ctx, brokers, words)
	}
}

func consume(ctx context.Context, brokers []string, words []string) {
	name, group, protocol, subscription := words[1], words[2], words[3], words[4]
	listener := func(event string) func(context.Context, *kgo.Client, map[string][]int32) {
		return func(_ context.Context, client *kgo.Client, topics map[string][]int32) {
			if event == "revoked" {
				client.CommitUncommittedOffsets(context.Background())
			}
			line := name + " " + event
			for topic, partitions := range topics {
				for _, partition := range partitions {
					line += fmt.Sprintf(" %s-%d", topic, partition)
				}
			}
			fmt.Println(line)
		}
	}
	options := []kgo.Opt{
		kgo.SeedBrokers(brokers...), kgo.ClientID(name), kgo.ConsumerGroup(group), kgo.ConsumeTopics(subscription),
		kgo.OnPartitionsAssigned(listener("assigned")),
		kgo.OnPartitionsRevoked(listener("revoked")),
		kgo.OnPartitionsLost(listener("lost")),
	}
	if protocol == "consumer" {
		options = append(options, kgo.ServerSideBalancer())
	}
	if strings.HasPrefix(subscription, "^") {
		options = append(options, kgo.ConsumeRegex())
	}
	if len(words) > 5 {
		options = append(options, kgo.InstanceID(words[5]))
	}
	client, err := kgo.NewClient(options...)
	if err != nil {
		panic(err)
	}
	for ctx.Err() == nil {
		fetches := client.PollFetches(ctx)
		if err := fetches.Err(); err != nil && ctx.Err() == nil {
			fmt.Printf("%s error %q\n", name, err)
		}
		fetches.EachRecord(func(record *kgo.Record) { fmt.Println(name, "record", string(record.Value)) })
	}
	client.Close()
	fmt.Println(name, "left")
}
