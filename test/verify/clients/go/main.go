// franz-go and sarama behind the commands of driven-client.ts. Arguments: franz-go|sarama|members|share BOOTSTRAP
package main

import (
	"bufio"
	"fmt"
	"os"
	"strconv"
	"strings"
	"time"
)

type producer interface {
	begin() error
	send(topic string, partition int32, value string) error
	end(commit bool) error
	close()
}

type library interface {
	open(id string, timeout time.Duration) (producer, error)
	copy(id, from, to string, commit bool) error
	read(topic string, partition int32) ([]string, error)
}

var producers = map[string]producer{}

func main() {
	brokers := strings.Split(os.Args[2], ",")
	if os.Args[1] == "members" {
		runMembers(brokers)
		return
	}
	if os.Args[1] == "share" {
		runShareConsumer(brokers, os.Args[3])
		return
	}
	client := map[string]library{"franz-go": franzLibrary(brokers), "sarama": saramaLibrary(brokers)}[os.Args[1]]
	for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
		if values, err := execute(client, strings.Fields(lines.Text())); err != nil {
			fmt.Printf("error %q\n", err)
		} else {
			fmt.Println("ok", strings.Join(values, " "))
		}
	}
}

func execute(client library, words []string) (values []string, err error) {
	named := producers[words[1]]
	switch words[0] {
	case "open":
		if named != nil {
			named.close()
		}
		producers[words[1]], err = client.open(words[2], time.Duration(number(words[3]))*time.Millisecond)
	case "begin":
		err = named.begin()
	case "send":
		err = named.send(words[2], number(words[3]), words[4])
	case "commit", "abort":
		err = named.end(words[0] == "commit")
	case "copy":
		err = client.copy(words[1], words[2], words[3], words[4] == "commit")
	case "read":
		values, err = client.read(words[1], number(words[2]))
	default:
		panic(words[0])
	}
	return values, err
}

func number(word string) int32 {
	value, err := strconv.Atoi(word)
	if err != nil {
		panic(err)
	}
	return int32(value)
}
