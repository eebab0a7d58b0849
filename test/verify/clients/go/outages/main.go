// A producer or a consumer on the library that the first argument names.
// outages/application.ts describes the other arguments and the protocol.
package main

import (
	"bufio"
	"fmt"
	"log"
	"os"
	"strings"
)

type library interface {
	producer() (send func(value []byte) error)
	// Returns the error that ends the consumer.
	consume() error
}

var (
	role    = os.Args[2]
	brokers = strings.Split(os.Args[3], ",")
	topic   = os.Args[4]
	mode    = os.Args[5]
)

func main() {
	chosen := map[string]library{"kafka-go": kafkaGo{}, "sarama": saramaGo{}, "franz-go": franzGo{}}[os.Args[1]]
	if role == "consume" {
		log.Fatal(chosen.consume())
	}
	send := chosen.producer()
	for input := bufio.NewScanner(os.Stdin); input.Scan(); {
		if err := send([]byte(input.Text())); err != nil {
			fmt.Println("failed", err)
		} else {
			fmt.Println("sent")
		}
	}
}

func received(value []byte) {
	fmt.Println("received", string(value))
}

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}
